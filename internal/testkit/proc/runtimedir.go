package proc

import (
	"os"
	"testing"
)

// RuntimeDir creates a directory whose path is short enough for Unix sockets, and sets the
// environment so that plugins get their socket directories there until the test ends.
func RuntimeDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sk")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })

	t.Setenv("RUNTIME_DIRECTORY", "")
	t.Setenv("XDG_RUNTIME_DIR", dir)
	return dir
}
