package modelwalk

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// ControlAnswers returns the kinds of answers that a store with control records gives. A walk
// skips the calls that a backend does not support, so a test should require these kinds.
func ControlAnswers() []string {
	return []string{"control written true", "control written false", "control read", "control listed"}
}

// The keys, prefixes and values contain bytes that some store must escape or might normalize.
var (
	controlKeys = []string{
		"a", "A", "a ", "a/b", "a.b", "a*", "a%", "a_", "a\x00b", "[a]", `a\`, "{a}", "%61", "é😀",
		strings.Repeat("k", store.MaxControlKey-1) + "y", strings.Repeat("k", store.MaxControlKey-1) + "z",
	}
	controlPrefixes = []string{"", "", "", "a", "a", "A", "a*", "a%", "a_", "a.", "a\x00", "?", "[a]", `a\`, "%", "é", "k", "unknown"}
	controlValues   = []string{`{}`, `{"b": 1.0,  "a": 2, "a": 3}`, " [1e2]\n", `"é😀 \u0000 <%20>"`, `null`, `"` + strings.Repeat("v", 300) + `"`}
)

// takeControlStep sometimes writes or reads control records. It has its own source of randomness,
// so that the other steps of a seed are the same whether or not the backend keeps such records.
func (w *Walk) takeControlStep() {
	if w.controlRand.IntN(8) > 0 {
		return
	}

	ns := Pick(w.controlRand, w.Namespaces)
	backend, ok := Pick(w.controlRand, ns.Instances).(store.Controller)
	if !ok {
		return
	}

	switch w.controlRand.IntN(4) {
	case 0:
		w.readControl(ns, backend)
	case 1:
		w.listControl(ns, backend)
	default:
		w.putControl(ns, backend)
	}
}

func (w *Walk) putControl(ns *Namespace, backend store.Controller) {
	r := w.controlRand
	var req store.PutControlRequest
	shuffled := r.Perm(len(controlKeys))
	count := 1 + r.IntN(5)
	for _, i := range shuffled[:count] {
		current := ns.versions[controlKeys[i]]
		// Half of the writes name the current version, and the others one that a careless store would confuse with it.
		version := Pick(r, []int64{current, current, current, current, 0, max(0, current-1), current + 1, current + 1<<32})
		req.Records = append(req.Records, store.ControlRecord{Key: controlKeys[i], Value: Pick(r, controlValues), Version: version})
	}

	got, gotErr := backend.PutControl(w.t.Context(), req)
	if errors.Is(gotErr, store.ErrUnsupported) {
		return
	}
	w.check(ns, func(_ *reference, m *model.Store) error {
		want, err := m.PutControl(w.t.Context(), req)
		return difference(req, got, gotErr, want, err)
	})

	for i, written := range got.Written {
		w.Counts[fmt.Sprint("control written ", written)]++
		if written {
			ns.versions[req.Records[i].Key]++
		}
	}
}

func (w *Walk) readControl(ns *Namespace, backend store.Controller) {
	var req store.GetControlRequest
	for range 1 + w.controlRand.IntN(8) { // A key may occur twice.
		req.Keys = append(req.Keys, Pick(w.controlRand, controlKeys))
	}

	got, gotErr := backend.GetControl(w.t.Context(), req)
	w.compareControl(ns, "control read", req, got, gotErr)
}

// listControl compares the union of all pages, because a backend may choose the order of the
// records and the boundaries of the pages.
func (w *Walk) listControl(ns *Namespace, backend store.Controller) {
	req := store.GetControlRequest{Prefix: Pick(w.controlRand, controlPrefixes), Limit: Pick(w.controlRand, []int{1, 2, 5, 100})}
	all, err := w.collectControlPages(backend, req)
	req.Limit = store.MaxControlRecords
	w.compareControl(ns, "control listed", req, all, err)
}

// collectControlPages returns the distinct records of all pages, and the time of the last page.
func (w *Walk) collectControlPages(backend store.Controller, req store.GetControlRequest) (store.GetControlAnswer, error) {
	const maxPages = 10_000
	records := map[store.ControlRecord]bool{}
	for range maxPages {
		page, err := backend.GetControl(w.t.Context(), req)
		if err != nil {
			return store.GetControlAnswer{}, err
		}
		if len(page.Records) > req.Limit {
			return store.GetControlAnswer{}, fmt.Errorf("a page has %d records, but the limit is %d", len(page.Records), req.Limit)
		}

		for _, record := range page.Records {
			records[record] = true
		}
		req.Page = page.Next
		if req.Page == "" {
			return store.GetControlAnswer{Records: slices.Collect(maps.Keys(records)), Now: page.Now}, nil
		}
	}
	return store.GetControlAnswer{}, fmt.Errorf("the listing did not end after %d pages", maxPages)
}

// compareControl compares records in any order, and counts them as the given kind.
func (w *Walk) compareControl(ns *Namespace, kind string, req store.GetControlRequest, got store.GetControlAnswer, gotErr error) {
	if errors.Is(gotErr, store.ErrUnsupported) {
		return
	}

	sorted := func(a store.GetControlAnswer) store.GetControlAnswer {
		a.Records = slices.SortedFunc(slices.Values(a.Records), func(a, b store.ControlRecord) int { return cmp.Compare(a.Key, b.Key) })
		return a
	}

	w.check(ns, func(_ *reference, m *model.Store) error {
		want, err := m.GetControl(w.t.Context(), req)
		return difference(req, sorted(got), gotErr, sorted(want), err)
	})
	w.Counts[kind] += len(got.Records)
}
