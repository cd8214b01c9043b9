//go:build cgo

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// TestTwoLibraries runs services that open the store's file themselves, in every kind of build.
// The second instance always uses the other driver, so the drivers also share one store.
func TestTwoLibraries(t *testing.T) {
	if testing.Short() {
		t.Skip("builds three programs")
	}

	mattn := buildService(t, "")
	both := buildService(t, "imports_modernc")
	forced := buildService(t, "anarchon_modernc")

	for _, c := range []struct {
		name, program, peer string
		backend, service    string // the drivers
	}{
		{"cgo", mattn, forced, "sqlite3", "sqlite3"},
		{"imports and uses modernc", both, mattn, "sqlite", "sqlite"},
		{"imports modernc and uses mattn", both, mattn, "sqlite", "sqlite3"},
		{"build tag and uses mattn", forced, mattn, "sqlite", "sqlite3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "jobs.db")
			slot := fmt.Sprint(time.Now().UnixMilli())
			a := startService(t, c.program, path)
			b := startService(t, c.peer, path)
			a("start", "{driver "+c.backend+"}")
			a("claim before "+slot, "won=true")

			// Without a guard, another library deletes the write-ahead log here.
			a("open "+c.service, "ok")
			a("close", "ok")
			b("start", "{synchronous FULL}")
			b("claim before "+slot, "won=false")
			a("claim after "+slot, "won=true")
			b("claim after "+slot, "won=false")

			a("open "+c.service, "ok")
			if c.service != c.backend {
				a("claim during "+slot, "open the file only with the database/sql driver")
				a("close", "ok")
			}
			a("claim during "+slot, "won=true")
			b("claim during "+slot, "won=false")

			if c.service != c.backend {
				late := startService(t, c.program, path)
				late("open "+c.service, "ok")
				late("start", "another SQLite library in this process has the file open")

				// No other process holds locks on this file, so only the guard protects the log.
				path := filepath.Join(t.TempDir(), "alone.db")
				alone := startService(t, c.program, path)
				alone("start", "{driver "+c.backend+"}")
				alone("open "+c.service, "ok")
				for _, step := range []struct{ command, want string }{{"stop", "ok"}, {"start", "has the file open"}} {
					alone(step.command, step.want)
					if _, err := os.Stat(path + "-wal"); err != nil {
						t.Fatalf("%s deleted the log that the service uses: %v", step.command, err)
					}
				}
			}
		})
	}
}

// TestLinksOneLibrary checks which library each kind of build compiles.
func TestLinksOneLibrary(t *testing.T) {
	for _, c := range []struct {
		cgo, tags string
		mattn     bool
	}{{"1", "", true}, {"0", "", false}, {"1", "anarchon_modernc", false}} {
		list := exec.Command("go", "list", "-deps", "-test", "-tags="+c.tags, "./...")
		list.Env = append(list.Environ(), "CGO_ENABLED="+c.cgo)
		out, err := list.CombinedOutput()
		if err != nil {
			t.Fatalf("go list: %v\n%s", err, out)
		}

		mattn := strings.Contains(string(out), "mattn/go-sqlite3")
		modernc := strings.Contains(string(out), "modernc.org/sqlite")
		if mattn != c.mattn || modernc == c.mattn {
			t.Errorf("CGO_ENABLED=%s, tags %q: links mattn %t, modernc %t; want %t, %t", c.cgo, c.tags, mattn, modernc, c.mattn, !c.mattn)
		}
	}
}

func buildService(t *testing.T, tags string) string {
	t.Helper()
	return proc.Program{Package: "./testdata/libraries", Flags: []string{"-tags=" + tags}}.Build(t, "service")
}

// startService starts a process. The result sends it a command and checks the response.
func startService(t *testing.T, program, path string) func(command, want string) {
	t.Helper()
	service := proc.Start(t, exec.Command(program, path))
	return func(command, want string) {
		t.Helper()
		fmt.Fprintln(service.Stdin, command)
		if got := service.Line(); !strings.Contains(got, want) {
			t.Fatalf("%s: got %q; want %q", command, got, want)
		}
	}
}
