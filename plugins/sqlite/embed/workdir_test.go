//go:build unix

package embed_test

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/storekit"
)

func TestRestartAfterChdirKeepsTheStore(t *testing.T) {
	for name, test := range map[string]struct {
		path       string
		deletesOld bool
		wantsStart bool
	}{
		"directory remains":            {path: "jobs.db", wantsStart: true},
		"beside the deleted directory": {path: "../volume/jobs.db", deletesOld: true, wantsStart: true},
		"behind a deleted symlink":     {path: "data/jobs.db", deletesOld: true, wantsStart: true},
		"store is deleted too":         {path: "jobs.db", deletesOld: true},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			t.Chdir(root)
			if err := errors.Join(os.Mkdir("old", 0o700), os.Mkdir("volume", 0o700), os.Symlink("../volume", "old/data")); err != nil {
				t.Fatal(err)
			}
			old := filepath.Join(root, "old")
			t.Chdir(old)

			events := make(chan storekit.Event, 100)
			plugin, err := storekit.Open(t.Context(), storekit.Plugin{
				URL:     "sqlite:" + test.path,
				OnEvent: func(e storekit.Event) { events <- e },
			})
			if err != nil {
				t.Fatal(err)
			}
			defer plugin.Close()
			first := plugin.PID()

			t.Chdir(t.TempDir())
			if test.deletesOld {
				if err := os.RemoveAll(old); err != nil {
					t.Fatal(err)
				}
			}
			if err := syscall.Kill(first, syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}

			err = awaitRestart(t, events, first)
			if started := err == nil; started != test.wantsStart {
				t.Errorf("restarted = %v, want %v; error: %v", started, test.wantsStart, err)
			}
			if _, err := os.Stat(test.path); err == nil {
				t.Error("the plugin created a second store in the new directory")
			}
		})
	}
}

// awaitRestart returns the result of the first attempt to replace the process pid.
func awaitRestart(t *testing.T, events <-chan storekit.Event, pid int) error {
	t.Helper()
	for {
		select {
		case e := <-events:
			if ready, ok := e.(storekit.Ready); ok && ready.PID != pid {
				return nil
			}
			if down, ok := e.(storekit.Down); ok && down.PID != pid {
				return down.Err
			}
		case <-time.After(time.Minute):
			t.Fatal("no restart within a minute")
		}
	}
}
