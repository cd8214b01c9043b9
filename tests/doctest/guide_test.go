package doctest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// TestGuideCanBeFollowed runs the "sh walk" blocks of the guide for backend authors, in order, in
// an empty directory. It skips the guide's conformance runs, because examples/mybackend runs the
// whole suite.
func TestGuideCanBeFollowed(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: builds a new module")
	}
	tier.Slow(t, "compiles the suite again")

	guide, err := os.ReadFile(at("docs/backends/writing-a-backend.md"))
	if err != nil {
		t.Fatal(err)
	}

	script := "set -euo pipefail\n"
	steps := 0
	for _, b := range parse("docs/backends/writing-a-backend.md", string(guide)).blocks {
		if b.info == "sh walk" {
			script += b.text
			steps++
		}
	}
	if steps < 3 {
		t.Fatalf("the guide has %d steps; are its blocks marked \"sh walk\"?", steps)
	}

	repoRoot, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "bash", "-c", script)
	cmd.Dir = t.TempDir()
	// A reader has no GOFLAGS. Keep only the compiler's flags, because the build cache depends on them.
	compilerFlags := regexp.MustCompile(`-gcflags=\S+`).FindString(os.Getenv("GOFLAGS"))
	cmd.Env = append(os.Environ(), "ANARCHON="+repoRoot, "GOWORK=off", "GOFLAGS="+compilerFlags)

	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("the guide's steps failed: %v\n%s", err, out)
	}
	if !strings.Contains(string(out), "ok  \texample.org/mybackend") {
		t.Errorf("the backend's own tests did not pass:\n%s", out)
	}

	if !strings.Contains(string(out), "succeeded") {
		t.Errorf("anarchon runs -store does not list a run of the service that embeds the backend:\n%s", out)
	}

	created, err := filepath.Glob(filepath.Join(cmd.Dir, "mybackend", "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	template, err := filepath.Glob(at("examples/mybackend/*.go"))
	if err != nil {
		t.Fatal(err)
	}
	template = slices.DeleteFunc(template, func(file string) bool { return filepath.Base(file) == "sqlite_test.go" }) // not part of the template
	if len(created) != len(template) {
		t.Errorf("the guide creates the files %q; the template has %q", baseNames(created), baseNames(template))
	}
}

func baseNames(paths []string) []string {
	var list []string
	for _, p := range paths {
		list = append(list, filepath.Base(p))
	}
	return list
}
