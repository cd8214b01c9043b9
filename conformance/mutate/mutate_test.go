package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
)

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
		original, mutant, killer string
		err                      error
	}{
		{mutant: "pp"},
		{mutant: "f", killer: "a"},
		{original: "p", mutant: "ipp"},
		{original: "p", mutant: "ipf", killer: "b"},
		{original: "ip", mutant: "ii", killer: "a"},
		{original: "iii", mutant: "i", err: errUndecided},
	} {
		res, err := findKiller(t.Context(), &scriptedTester{scripts: map[int]string{0: c.original, 1: c.mutant}}, 1, trials)
		killer := ""
		if res != nil {
			killer = res.Check.ID
		}
		if killer != c.killer || !errors.Is(err, c.err) {
			t.Errorf("%+v: got killer %q and error %v", c, killer, err)
		}
	}
}

func TestScoreFailsOnUnlistedSurvivorsAndStaleEntries(t *testing.T) {
	all := []mutant{{target: "template", key: "k"}}
	survivor, killed := result{Passed: []string{"examples/mybackend:default", "examples/mybackend:tests"}}, result{Killed: true}
	for _, c := range []struct {
		result result
		list   string
		ok     bool
	}{
		{killed, "", true},
		{survivor, "# why\nk", true},
		{survivor, "", false},
		{result{}, "", false},
		{result{}, "# why\nk", true},
		{killed, "# why\nk", false},
		{killed, "# why\nremoved", false},
	} {
		listed, err := parseHarmless(c.list)
		var out strings.Builder
		if ok := writeScore(&out, all, all, map[string]result{"k": c.result}, listed); ok != c.ok || err != nil {
			t.Errorf("%+v: got %v, %v\n%s", c, ok, err, &out)
		}
	}
	if _, err := parseHarmless("# why\na\n\nb"); err == nil {
		t.Error("an entry without a reason was accepted")
	}
}

// The campaign does not run in CI, so this test keeps the tool and its list in step with the code.
func TestHarmlessMutantsExist(t *testing.T) {
	t.Chdir("../..")
	all, _, err := instrument()
	text, readErr := os.ReadFile(harmlessFile)
	listed, parseErr := parseHarmless(string(text))
	if err := errors.Join(err, readErr, parseErr); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if !writeScore(&out, all, nil, nil, listed) {
		t.Errorf("update %s; go run ./conformance/mutate -list prints all keys\n%s", harmlessFile, &out)
	}
}
