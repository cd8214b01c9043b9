package backendtest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// OpenJobs tests that a backend applies [store.JobsRequest.OpenSlot] and lists exactly the open
// jobs, which the conformance suite does not require. b and neighbour are backends of two empty
// namespaces in one store.
func OpenJobs(t *testing.T, b, neighbour store.Store) {
	t.Helper()
	slot := time.Now().UnixMilli()
	var all, everyFourth, granted []string
	for i := range 300 {
		name := fmt.Sprintf("job %03d \x00\\ é", i)
		all = append(all, name)
		if i%4 == 0 {
			everyFourth = append(everyFourth, name)
		}
		switch i % 11 {
		case 0: // never ran in this namespace
			MustClaim(t, neighbour, ClaimOf(name, slot), store.VerdictWon)
		case 1: // has an older slot
			MustClaim(t, b, ClaimOf(name, slot-1), store.VerdictWon)
		case 2: // has a newer slot
			MustClaim(t, b, ClaimOf(name, slot+1), store.VerdictWon)
		default: // has the slot, and is therefore not open
			MustClaim(t, b, ClaimOf(name, slot), store.VerdictWon)
			granted = append(granted, name)
		}
	}

	if _, ok := b.(store.Pauser); ok { // a job with a record but no slot; claim-only strategies refuse
		store.SetPause(t.Context(), b, store.PauseRequest{Job: all[0], Until: store.Forever, By: "ann"})
	}

	for _, names := range [][]string{all, everyFourth, granted, all[:1], granted[:1], all[:11]} {
		reversed := slices.Clone(names)
		slices.Reverse(reversed)
		a, err := store.Jobs(t.Context(), b, store.JobsRequest{Jobs: reversed, OpenSlot: slot})
		if err != nil {
			testerr.Fatal(t, err)
		}

		want := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(granted, name) })
		slices.Sort(a.Open)
		if !slices.Equal(a.Open, want) {
			t.Errorf("%d names: Open = %q, want %q", len(names), a.Open, want)
		}
		if !a.Filtered {
			t.Errorf("%d names: Filtered = false, want true", len(names))
		}
		if len(a.Jobs) > 0 {
			t.Errorf("%d names: got %d job states, want none", len(names), len(a.Jobs))
		}
		if a.Now == 0 {
			t.Errorf("%d names: Now = 0, want the store's clock", len(names))
		}
	}
}
