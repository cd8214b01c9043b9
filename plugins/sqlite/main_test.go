package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// TestRunFromShell builds the plugin with and without cgo, and runs it as an operator would.
func TestRunFromShell(t *testing.T) {
	if testing.Short() {
		t.Skip("builds two programs")
	}
	tier.Slow(t, "compiles the plugin with and without cgo")

	compiler, err := exec.Command("go", "env", "CC").Output()
	if err != nil {
		t.Fatalf("go env CC: %v", err)
	}
	program, _, _ := strings.Cut(strings.TrimSpace(string(compiler)), " ")
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("needs a C compiler: %v", err)
	}

	for _, cgo := range []string{"1", "0"} {
		binary := proc.Program{Package: ".", Env: []string{"CGO_ENABLED=" + cgo}}.Build(t, "anarchon-plugin-sqlite")
		if out, err := exec.Command(binary, "describe").CombinedOutput(); err != nil || !strings.Contains(string(out), `"busyTimeout"`) {
			t.Errorf("describe, with CGO_ENABLED=%s: %v\n%s", cgo, err, out)
		}
	}
}
