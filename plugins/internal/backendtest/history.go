package backendtest

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/joining"
)

// HistoryBatch checks that each request of a batch receives its own page, even beside other pages
// of the same job and an invalid request. It leaves the jobs "a" and "b" with histories.
func HistoryBatch(t *testing.T, b store.Store) {
	historyBatch := joining.Of(b).History
	if historyBatch == nil {
		t.Fatal("the backend does not join reads of histories")
	}

	first := time.Now().UnixMilli()
	for job, runs := range map[string]int64{"a": 6, "b": 2} {
		for i := range runs {
			q := ClaimOf(job, first+i)
			won := MustClaim(t, b, q, store.VerdictWon)
			if i < runs-1 { // the newest run stays open
				MustFinish(t, b, finishOf(q, won, store.OutcomeSuccess), true)
			}
		}
	}
	after := func(i int64) string { return rules.PlaceOf(&store.Attempt{Slot: first + i, Attempt: 1}).String() }

	pages := []struct {
		store.HistoryRequest
		slots []int64 // relative to first
		next  string
		err   error
	}{
		{HistoryRequest: store.HistoryRequest{Job: "a", Limit: 2}, slots: []int64{5, 4}, next: after(4)},
		{HistoryRequest: store.HistoryRequest{Job: "a", Limit: 2, Page: "nonsense"}, err: store.ErrInvalid},
		{HistoryRequest: store.HistoryRequest{Job: "never ran", Limit: 2}},
		{HistoryRequest: store.HistoryRequest{Job: "b", Limit: 5}, slots: []int64{1, 0}},
		{HistoryRequest: store.HistoryRequest{Job: "a", Limit: 1, Page: after(3)}, slots: []int64{2}, next: after(2)},
		{HistoryRequest: store.HistoryRequest{Job: "a", Limit: 5, Page: after(2)}, slots: []int64{1, 0}},
	}
	var qs []store.HistoryRequest
	for _, page := range pages {
		qs = append(qs, page.HistoryRequest)
	}

	for i, result := range historyBatch(t.Context(), qs) {
		want := pages[i]
		if !errors.Is(result.Err, want.err) {
			t.Errorf("%+v: the error is %v, want %v", qs[i], result.Err, want.err)
		}

		var slots []int64
		for _, a := range result.Answer.Attempts {
			slots = append(slots, a.Slot-first)
		}
		if !slices.Equal(slots, want.slots) {
			t.Errorf("%+v: the slots are %v, want %v", qs[i], slots, want.slots)
		}
		if result.Answer.Next != want.next {
			t.Errorf("%+v: Next = %q, want %q", qs[i], result.Answer.Next, want.next)
		}
		if result.Err == nil && result.Answer.Now == 0 {
			t.Errorf("%+v: the answer lacks the store's time", qs[i])
		}
	}
}
