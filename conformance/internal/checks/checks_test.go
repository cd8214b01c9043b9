package checks

import (
	"path"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/promise"
)

func TestChecksAreWellFormed(t *testing.T) {
	id := regexp.MustCompile(`^[a-z]+/[a-z-]+$`)
	seen := map[string]bool{}
	for _, c := range All() {
		if !id.MatchString(c.ID) || seen[c.ID] {
			t.Errorf("%s: the id must be unique and have the form family/name in lower case", c.ID)
		}
		seen[c.ID] = true

		if c.Says == "" || c.Causes == "" {
			t.Errorf("%s: Says = %q, Causes = %q; want both set", c.ID, c.Says, c.Causes)
		}
		if c.Do == nil {
			t.Errorf("%s: Do is nil, want a function", c.ID)
		}
		if len(c.Promises) == 0 {
			t.Errorf("%s: Promises is empty, want at least one", c.ID)
		}

		binds := false
		for _, id := range c.Promises {
			p, ok := promise.Get(id)
			if !ok {
				t.Errorf("%s cites the unknown promise %s", c.ID, id)
			}
			// A check may cite promises for one kind of backend, but at least one of its promises
			// must apply to every backend that the check applies to.
			binds = binds || p.Applies == promise.All || p.Applies == c.Applies
		}
		if !binds {
			t.Errorf("%s: none of its promises %q applies to all backends that it tests", c.ID, c.Promises)
		}

		if got, ok := Get(c.ID); !ok || got.Says != c.Says {
			t.Errorf("Get(%q) did not return that check", c.ID)
		}
	}

	if _, ok := Get("no/such-check"); ok {
		t.Error("Get found a check for an unknown id")
	}
}

// A reader must be able to find a check's file from its id.
func TestCheckFilesAreNamedAfterFamilies(t *testing.T) {
	for _, c := range All() {
		do := runtime.FuncForPC(reflect.ValueOf(c.Do).Pointer())
		file, _ := do.FileLine(do.Entry())
		family, _, _ := strings.Cut(c.ID, "/")
		if name := strings.TrimSuffix(path.Base(file), ".go"); name != family && !strings.HasPrefix(name, family+"_") {
			t.Errorf("%s is in %s.go; it belongs in %s.go, or a file whose name begins with %s_", c.ID, name, family, family)
		}
	}
}

func TestEveryPromiseIsCited(t *testing.T) {
	cited := map[string]bool{}
	for _, c := range All() {
		for _, id := range c.Promises {
			cited[id] = true
		}
	}

	for _, p := range promise.List() {
		if !cited[p.ID] {
			t.Errorf("%s: no check cites this promise", p.ID)
		}
	}
}

func TestNastyNamesDiffer(t *testing.T) {
	names := nastyNames()
	slices.Sort(names)
	for i, n := range names {
		if i > 0 && n == names[i-1] {
			t.Errorf("the name %+q is listed twice", n)
		}
		if len(n) == 0 || len(n) > 200 {
			t.Errorf("the name %+q has an invalid length of %d bytes", n, len(n))
		}
	}
}
