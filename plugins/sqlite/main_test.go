package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestRunFromShell builds the plugin with and without cgo, and runs it as an operator would.
func TestRunFromShell(t *testing.T) {
	if testing.Short() {
		t.Skip("builds two programs")
	}
	compiler, err := exec.Command("go", "env", "CC").Output()
	if err != nil {
		t.Fatalf("go env CC: %v", err)
	}
	program, _, _ := strings.Cut(strings.TrimSpace(string(compiler)), " ")
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("needs a C compiler: %v", err)
	}
	binary := filepath.Join(t.TempDir(), "anarchon-plugin-sqlite")
	run := func(cgo string, args ...string) (string, error) {
		t.Helper()
		build := exec.Command("go", "build", "-o", binary, ".")
		build.Env = append(build.Environ(), "CGO_ENABLED="+cgo)
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("go build with CGO_ENABLED=%s: %v\n%s", cgo, err, out)
		}
		out, err := exec.Command(binary, args...).CombinedOutput()
		return string(out), err
	}
	for _, cgo := range []string{"1", "0"} {
		if out, err := run(cgo, "describe"); err != nil || !strings.Contains(out, `"busyTimeout"`) {
			t.Errorf("describe, with CGO_ENABLED=%s: %v\n%s", cgo, err, out)
		}
	}
}
