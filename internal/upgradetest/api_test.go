package upgradetest

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestExportedAPI: a program written against the last release still compiles with today's
// packages, and constants have the values that it was compiled with.
func TestExportedAPI(t *testing.T) {
	t.Parallel()
	if err := readSources(); err != nil {
		t.Fatal(err)
	}
	old := release(t)
	apidiff := filepath.Join(temp, "apidiff")
	run(t, current, "go", "build", "-modfile=tools/go.mod", "-o", apidiff, "golang.org/x/exp/cmd/apidiff")
	exported := filepath.Join(temp, "exported")
	compile(t, old, apidiff, "-m", "-w", exported, module)
	programs := strings.Fields(run(t, old, "go", "list", "-f", `{{if eq .Name "main"}}{{.ImportPath}}{{end}}`, "./..."))
	broken := promised(run(t, current, apidiff, "-m", "-incompatible", exported, module), programs)
	if len(broken) > 0 {
		t.Errorf(`programs written against the last release break:
%s
Keep what was exported, and put what is new beside it: another function, a field whose zero value is the old behaviour, an optional interface. What replaces an old name is called by it, and its comment says "Deprecated:". See "What a release promises" in CONTRIBUTING.md.`, strings.Join(broken, "\n"))
	}
}

// promised picks the changes that break a promise from what apidiff calls incompatible:
// examples are there to be copied, programs export nothing, and a version is there to rise.
func promised(changes string, programs []string) (broken []string) {
	for line := range strings.Lines(changes) {
		line = strings.TrimSpace(line)
		pkg, removed := strings.CutSuffix(line, ": removed")
		pkg, isPackage := strings.CutPrefix(pkg, "- package ")
		switch {
		case line == "", notPromised.MatchString(line), removed && isPackage && slices.Contains(programs, pkg):
		default:
			broken = append(broken, line)
		}
	}
	return broken
}

var notPromised = regexp.MustCompile(`^- (\.|package ` + module + `)/examples/|store\.Version: value changed`)

func TestPromised(t *testing.T) {
	changes := `- ./core/store.IsUnknown: changed from func(error) bool to func(error, ...int) bool
- ./core/store.LateTolerance: value changed from 10000000000 to 11000000000
- ./plugins/nats/natsstore.Version: value changed from "0.1.0" to "0.2.0"
- ./examples/recipes.Hello: removed
- package ` + module + `/examples/recipes: removed
- package ` + module + `/core/coretest: removed
- package ` + module + `/conformance/matrix: removed

`
	want := []string{
		"- ./core/store.IsUnknown: changed from func(error) bool to func(error, ...int) bool",
		"- ./core/store.LateTolerance: value changed from 10000000000 to 11000000000",
		"- package " + module + "/core/coretest: removed",
	}
	if got := promised(changes, []string{module + "/conformance/matrix"}); !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

// compile is run for a command that compiles the release: side by side, each would compile
// the same, and its SQLite takes more than a minute.
func compile(t *testing.T, dir, name string, args ...string) {
	t.Helper()
	building.Lock()
	defer building.Unlock()
	run(t, dir, name, args...)
}

// run runs a command in a directory and returns what it printed on stdout.
func run(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	var errs strings.Builder
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Stderr = dir, &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", filepath.Base(name), strings.Join(args, " "), err, errs.String())
	}
	return string(out)
}
