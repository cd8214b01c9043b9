package record

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/storekit"
)

// Remove also works on Cells, with both buffered and flushed runs.
func TestRemoveCells(t *testing.T) {
	m := newCells(noon)
	s := Steps(m)
	for _, namespace := range []string{"n", "na"} {
		b := open(t, s, namespace)
		for n := range int64(30) {
			q := newClaim("j", noon+n)
			if a := mustWin(t, b, q); n < 29 {
				mustFinish(t, b, q, a.Token)
			}
		}
	}

	all, _ := m.Keys(t.Context(), "")
	b := plugin(s).New(storekit.Env{}).(*backend)
	cfg, err := storekit.ParseConfig(b.Info().Options, []byte(`{"namespace":"n"}`))
	if err == nil {
		err = b.Remove(t.Context(), cfg)
	}

	left, _ := m.Keys(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	if want := (len(all) + 1) / 2; len(left) != want { // the format, and one of two equal namespaces
		t.Errorf("%d of %d records are left, want %d: %q", len(left), len(all), want, left)
	}
	if slices.ContainsFunc(left, func(k string) bool { return strings.Contains(k, ".n.") }) {
		t.Errorf("the keys are %q, want none of namespace n", left)
	}
}

// Remove deletes all records of its namespace and none of another.
func TestRemove(t *testing.T) {
	m := newMemory(noon)
	for _, namespace := range []string{"n", "n.a", "N", "na"} {
		b := open(t, m, namespace)
		runs := int64(3)
		if namespace == "n" {
			runs = removeBatchSize + 10
		}
		for n := range runs {
			q := newClaim("j", noon+n)
			q.HistorySize = 10_000
			a := mustWin(t, b, q)
			if n > 0 {
				mustFinish(t, b, q, a.Token)
			}
		}
	}

	b := plugin(m).New(storekit.Env{}).(*backend)
	cfg, err := storekit.ParseConfig(b.Info().Options, []byte(`{"namespace":"n"}`))
	if err != nil {
		t.Fatal(err)
	}

	m.after = func(func()) error { return errors.New("disk full") }
	if err := b.Remove(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "run.n.") || !strings.Contains(err.Error(), "disk full") {
		t.Errorf("with a failing store: %v; want the remaining prefixes and the cause", err)
	}

	m.after = nil
	if err := b.Remove(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}

	for _, key := range m.keys {
		if strings.Contains(key, ".n.") {
			t.Fatalf("%s is left", key)
		}
	}

	// The format record remains, and in each other namespace a job, two ended runs and a claim id.
	const otherNamespaces, recordsEach = 3, 4
	if want := 1 + otherNamespaces*recordsEach; len(m.keys) != want {
		t.Errorf("%d records are left; want %d: %q", len(m.keys), want, m.keys)
	}
}
