package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

// Instrumented code contains all mutants, each with a number. mutantCond(m, n, x) is x, except that
// mutant m forces it to true and mutant n to false; -1 stands for no mutant. mutantKeeps(n) guards a
// statement that mutant n omits, and mutantError(n, err) wraps an error that mutant n drops.

func keysOf(s *source) (keys []string) {
	for _, m := range s.mutants {
		keys = append(keys, m.key)
	}
	return keys
}

func TestLuaMutants(t *testing.T) {
	s := &source{path: "x", firstID: 1, text: "local x = a and 'if' or 2 -- if b then\nif b and (c or #d > 1) then f(x) end\n"}
	if err := mutateLua(s); err != nil {
		t.Fatal(err)
	}

	want := "local x = mutantCond(2, 3, a) and 'if' or 2 -- if b then\n" +
		"if mutantCond(4, 5, b) and (mutantCond(6, 7, c) or mutantCond(-1, 8, #d > 1)) then if mutantKeeps(1) then f(x) end end\n"
	if got := s.instrumented(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

const goSample = "package p\nfunc f() error {\n\tif a && !b { x.y = c > 1 }\n\tn = 1\n\treturn g()\n}\n"

func TestGoMutants(t *testing.T) {
	s := &source{path: "x", firstID: 1, text: goSample}
	if _, err := mutateGo(s); err != nil {
		t.Fatal(err)
	}

	want := "package p\nfunc f() error {\n" +
		"\tif mutantCond(1, 2, a) && mutantCond(3, -1, !b) { if mutantKeeps(4) { x.y = mutantCond(5, 6, c > 1) } }\n" +
		"\tn = 1\n\treturn mutantError(7, g())\n}\n"
	if got := s.instrumented(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestKeysSurviveUnrelatedEdits(t *testing.T) {
	before := &source{path: "x", text: goSample}
	after := &source{path: "x", text: strings.Replace(goSample, "func f", "func e() {\n\tif a && !b { x.y = c > 1 }\n}\nfunc f", 1)}
	for _, s := range []*source{before, after} {
		if _, err := mutateGo(s); err != nil {
			t.Fatal(err)
		}
	}
	if old, keys := keysOf(before), keysOf(after); !slices.Equal(old, keys[len(keys)-len(old):]) {
		t.Errorf("the keys %q became %q", old, keys)
	}
}

// scriptedTester returns the next result of a script for each run: p passes, f fails, and i is
// inconclusive.
type scriptedTester struct {
	tester
	mu      sync.Mutex
	scripts map[int]string // by mutant
}

func (s *scriptedTester) start(_ context.Context, id int) (func(context.Context, kit.Check) kit.Result, func(), error) {
	return func(_ context.Context, c kit.Check) kit.Result {
		s.mu.Lock()
		defer s.mu.Unlock()

		next := s.scripts[id][0]
		s.scripts[id] = s.scripts[id][1:]
		if next == 'p' {
			return kit.Result{Check: c, Outcome: kit.Pass}
		}
		return kit.Result{Check: c, Outcome: kit.Fail, Inconclusive: next == 'i'}
	}, func() {}, nil
}

func TestInconclusiveResultKillsOnlyIfItRepeats(t *testing.T) {
	trials := []trial{{kit.Check{ID: "a"}, time.Hour}, {kit.Check{ID: "b"}, time.Hour}}
	for _, c := range []struct {
		original, mutant string // the scripts of the original code and of the mutant
		killer           string // the check that must kill the mutant; empty if none does
		err              error
	}{
		{mutant: "pp"},
		{mutant: "f", killer: "a"},
		{original: "p", mutant: "ipp"},
		{original: "p", mutant: "ipf", killer: "b"},
		{original: "ip", mutant: "ii", killer: "a"},
		{original: "iii", mutant: "i", err: errUndecided},
	} {
		const originalID, mutantID = 0, 1
		scripted := &scriptedTester{scripts: map[int]string{originalID: c.original, mutantID: c.mutant}}
		res, err := findKiller(t.Context(), scripted, mutantID, trials)
		killer := ""
		if res != nil {
			killer = res.Check.ID
		}
		if killer != c.killer || !errors.Is(err, c.err) {
			t.Errorf("%+v: got killer %q and error %v", c, killer, err)
		}
	}
}

// The campaign does not run in CI, so this test keeps the tool in step with the code.
func TestEveryTesterHasMutants(t *testing.T) {
	t.Chdir("../../..")
	all, _, err := instrument()
	if err != nil {
		t.Fatal(err)
	}

	for _, spec := range testers {
		if !slices.ContainsFunc(all, spec.executes) {
			t.Errorf("%v executes no mutant", spec)
		}
	}
}
