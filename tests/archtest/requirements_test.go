package archtest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
)

// TestIndirectRequirementsAreNotRaised checks decision 16 in docs/internals/decisions.md, which
// "go get -u" would violate.
func TestIndirectRequirementsAreNotRaised(t *testing.T) {
	text, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	file, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		t.Fatal(err)
	}

	graph := moduleGraph(t)
	isAskedFor := map[string]bool{}
	var visit func(version string)
	visit = func(version string) {
		if isAskedFor[version] {
			return
		}
		isAskedFor[version] = true
		for _, required := range graph[version] {
			visit(required)
		}
	}
	for _, r := range file.Require {
		if !r.Indirect || strings.HasPrefix(r.Syntax.Suffix[0].Token, "// indirect; ") {
			visit(r.Mod.String())
		}
	}

	for _, r := range file.Require {
		if !isAskedFor[r.Mod.String()] {
			t.Errorf("go.mod:%d: no direct requirement asks for %s; delete the line and run \"make tidy\", "+
				"or name an advisory after \"// indirect; \"", r.Syntax.Start.Line, r.Mod)
		}
	}
}

// moduleGraph returns the requirements of each module. Keys and values have the form path@version.
func moduleGraph(t *testing.T) map[string][]string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "mod", "graph")
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go mod graph: %v", err)
	}

	graph := map[string][]string{}
	for line := range strings.Lines(string(out)) {
		from, to, _ := strings.Cut(strings.TrimSpace(line), " ")
		graph[from] = append(graph[from], to)
	}
	return graph
}
