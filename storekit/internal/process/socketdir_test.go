package process

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

func TestSocketDirectory(t *testing.T) {
	long := filepath.Join(t.TempDir(), strings.Repeat("d", 100))
	if err := os.MkdirAll(long, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("RUNTIME_DIRECTORY", "")
	t.Setenv("XDG_RUNTIME_DIR", "")
	t.Setenv("TMPDIR", long)

	dir, err := MakeSocketDir()
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Remove()
	if !strings.HasPrefix(dir.Path, "/tmp/") {
		t.Errorf("socket directory is %s; want a shorter path than TMPDIR", dir.Path)
	}
	if entries, _ := os.ReadDir(long); len(entries) > 0 {
		t.Errorf("left %v in TMPDIR", entries)
	}
	if st, err := os.Stat(dir.Path); err != nil || st.Mode().Perm() != 0o700 {
		t.Errorf("mode %v, %v; want 0700", st.Mode(), err)
	}

	short := proc.RuntimeDir(t)
	if dir, err := MakeSocketDir(); err != nil || filepath.Dir(dir.Path) != short {
		t.Errorf("%+v, %v; want it in XDG_RUNTIME_DIR", dir, err)
	}
}

// Directories of dead hosts are removed. Directories of live hosts, new directories and unrelated
// ones are kept.
func TestStaleSocketDirsAreRemoved(t *testing.T) {
	base := proc.RuntimeDir(t)
	mkdir := func(name, socket string) string {
		dir := filepath.Join(base, name)
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if socket != "" {
			l, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(dir, socket)})
			if err != nil {
				t.Fatal(err)
			}
			l.SetUnlinkOnClose(false)
			l.Close()
		}
		return dir
	}

	stale := mkdir("anarchon-s1", "plugin.sock")
	empty := mkdir("anarchon-s22", "")
	unrelated := mkdir("anarchon-runs-3", "")
	file := mkdir("anarchon-s4", "")
	if err := os.Mkdir(filepath.Join(stale, "plugin-dir1"), 0o700); err != nil { // go-plugin creates a subdirectory
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(file, "precious"), nil, 0o600); err != nil {
		t.Fatal(err)
	}

	live, err := MakeSocketDir()
	if err != nil {
		t.Fatal(err)
	}
	defer live.Remove()
	if live.lock == nil {
		t.Skip("directories can't be locked here, so nothing is swept")
	}

	exists := func(dir string) bool {
		_, err := os.Stat(dir)
		return !errors.Is(err, os.ErrNotExist)
	}
	removeStaleSocketDirs(base, time.Now())
	for _, dir := range []string{stale, empty, unrelated, file, live.Path} {
		if !exists(dir) {
			t.Errorf("%s was removed although it was just created", dir)
		}
	}

	removeStaleSocketDirs(base, time.Now().Add(2*sweepAge))
	for _, dir := range []string{stale, empty} {
		if exists(dir) {
			t.Errorf("%s was not removed", dir)
		}
	}
	for _, dir := range []string{unrelated, filepath.Join(file, "precious"), live.Path} {
		if !exists(dir) {
			t.Errorf("%s was removed", dir)
		}
	}

	live.Remove()
	if exists(live.Path) {
		t.Errorf("%s still exists after Remove", live.Path)
	}
}
