package verdict

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

func result(id string, o kit.Outcome, needs kit.Needs) kit.Result {
	return kit.Result{Check: kit.Check{ID: id, Needs: needs}, Outcome: o, Lacks: needs, Reason: "because"}
}

func TestJudge(t *testing.T) {
	a := Expected{ID: "f/a"}
	b := Expected{ID: "f/b", Needs: kit.NeedHistory}
	passA := result("f/a", kit.Pass, 0)
	passB := result("f/b", kit.Pass, kit.NeedHistory)

	for _, tc := range []struct {
		name     string
		results  []kit.Result
		word     string
		passed   int
		problems []string
	}{
		{"all pass", []kit.Result{passA, passB}, "PASS", 2, nil},
		{"nothing ran", nil, "FAIL", 0, []string{"f/a: expected, but did not run", "f/b: expected, but did not run"}},
		{"one is missing", []kit.Result{passA}, "FAIL", 1, []string{"f/b: expected, but did not run"}},
		{"one fails", []kit.Result{result("f/a", kit.Fail, 0), passB}, "FAIL", 1, []string{"f/a: fail"}},
		{"one is an error", []kit.Result{result("f/a", kit.Error, 0), passB}, "FAIL", 1, []string{"f/a: error"}},
		{"no outcome", []kit.Result{result("f/a", 0, 0), passB}, "FAIL", 1, []string{"f/a: outcome(0)"}},
		{"an unlisted check", []kit.Result{passA, passB, result("f/c", kit.Pass, 0)}, "FAIL", 2, []string{"f/c: ran, but is not on the list"}},
		{"reported twice", []kit.Result{passA, passA, passB}, "FAIL", 2, []string{"f/a: reported twice"}},
		{"a skip that the list allows", []kit.Result{passA, result("f/b", kit.Skip, kit.NeedHistory)}, "PASS", 1, nil},
		{"a skip for another need", []kit.Result{passA, result("f/b", kit.Skip, kit.NeedKill)}, "FAIL", 1,
			[]string{"f/b: skipped for a reason that is not allowed: because"}},
		{"a skip that the list does not allow", []kit.Result{result("f/a", kit.Skip, kit.NeedHistory), passB}, "FAIL", 1, []string{"f/a: skipped"}},
		{"a selection", []kit.Result{passA, result("f/b", kit.Disabled, 0)}, "PARTIAL", 1, nil},
		{"a selection that fails", []kit.Result{result("f/a", kit.Fail, 0), result("f/b", kit.Disabled, 0)}, "FAIL", 0, []string{"f/a: fail"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			v := Judge([]Expected{a, b}, tc.results)
			if v.Word() != tc.word {
				t.Errorf("Word = %s, want %s", v.Word(), tc.word)
			}
			if v.Passed != tc.passed || v.Expected != 2 {
				t.Errorf("%d of %d passed, want %d of 2", v.Passed, v.Expected, tc.passed)
			}

			if len(v.Problems) != len(tc.problems) {
				t.Fatalf("Problems = %q, want %q", v.Problems, tc.problems)
			}
			for i, p := range tc.problems {
				if !strings.HasPrefix(v.Problems[i], p) {
					t.Errorf("problem %q; want %q", v.Problems[i], p)
				}
			}
		})
	}
}

// The checks and their needs must match the lists in this directory, in any order. Edit the lists
// manually when you add or remove a check.
func TestLists(t *testing.T) {
	for _, kind := range []store.Kind{store.KindLease, store.KindClaimOnly} {
		text, err := os.ReadFile(kind.String() + ".txt")
		if err != nil {
			t.Fatal(err)
		}

		var want, got []string
		for line := range strings.Lines(string(text)) {
			line = strings.TrimSpace(line)
			if line != "" && line[0] != '#' {
				want = append(want, line)
			}
		}

		expected, err := For(kind)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range expected {
			line := e.ID
			if e.Needs != 0 {
				line += " needs " + strings.ReplaceAll(e.Needs.String(), ",", "")
			}
			got = append(got, line)
		}

		for _, line := range got {
			if !slices.Contains(want, line) {
				t.Errorf("%v.txt lacks the line %q", kind, line)
			}
		}
		for _, line := range want {
			if !slices.Contains(got, line) {
				t.Errorf("%v.txt has the line %q, and there is no such check", kind, line)
			}
		}
	}

	if _, err := For(0); err == nil {
		t.Error("For accepted an unknown kind")
	}
}
