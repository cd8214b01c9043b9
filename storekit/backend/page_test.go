package backend_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// Consecutive pages contain every item exactly once, for any page size.
func TestPages(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e"}
	for limit := 1; limit <= 6; limit++ {
		var byName, cut []string
		var slots []int64

		// Page through the names with NamesAfter.
		for page, more := "", true; more; more = page != "" {
			var some []string
			some, page = backend.NamesAfter(names, page, limit)
			byName = append(byName, some...)
		}

		// Page through the jobs as a backend does: read limit+1, and call CutJobs.
		for page, more := "", true; more; more = page != "" {
			a := store.JobsAnswer{}
			for _, name := range names {
				if name > page && len(a.Jobs) <= limit {
					a.Jobs = append(a.Jobs, store.JobState{Job: name})
				}
			}
			backend.CutJobs(&a, limit)
			for _, j := range a.Jobs {
				cut = append(cut, j.Job)
			}
			page = a.Next
		}

		// Page through the history in the same way, newest first.
		for page, more := "", true; more; more = page != "" {
			from, err := rules.ParsePlace(page)
			if err != nil {
				t.Fatal(err)
			}
			a := store.HistoryAnswer{}
			for slot := int64(5); slot > 0; slot-- {
				if attempt := (store.Attempt{Slot: slot, Attempt: 1}); from.Precedes(&attempt) && len(a.Attempts) <= limit {
					a.Attempts = append(a.Attempts, attempt)
				}
			}
			backend.CutHistory(&a, limit)
			for _, attempt := range a.Attempts {
				slots = append(slots, attempt.Slot)
			}
			page = a.Next
		}

		if !slices.Equal(byName, names) {
			t.Errorf("pages of %d: NamesAfter gave %v, want %v", limit, byName, names)
		}
		if !slices.Equal(cut, names) {
			t.Errorf("pages of %d: CutJobs gave %v, want %v", limit, cut, names)
		}
		if want := []int64{5, 4, 3, 2, 1}; !slices.Equal(slots, want) {
			t.Errorf("pages of %d: CutHistory gave %v, want %v", limit, slots, want)
		}
	}

	if names, next := backend.NamesAfter(names, "bb", 2); fmt.Sprint(names) != "[c d]" || next != "d" {
		t.Errorf("page after a deleted name: %v, next %q", names, next)
	}
}
