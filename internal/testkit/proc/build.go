package proc

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// Program describes how to build a main package.
type Program struct {
	Package string
	Flags   []string // for go build
	Env     []string // added to the environment of go build
}

// Build builds the program into a new temporary directory, as a file with the given name, and
// returns the file's path.
func (p Program) Build(t testing.TB, name string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := p.BuildAt(path); err != nil {
		t.Fatal(err)
	}
	return path
}

// BuildAt builds the program as the file path, which may outlive a test.
func (p Program) BuildAt(path string) error {
	cmd := exec.Command("go", slices.Concat([]string{"build"}, p.Flags, []string{"-o", path, p.Package})...)
	cmd.Env = append(os.Environ(), p.Env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
