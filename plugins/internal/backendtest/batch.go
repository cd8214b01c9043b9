package backendtest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/modelwalk"
	"github.com/anarchon-go/anarchon/storekit"
)

// Batcher is a backend that takes claims and finishes in batches.
type Batcher interface {
	store.Store
	storekit.ClaimBatcher
	storekit.FinishBatcher
}

// Claims returns claims of one slot for the n jobs j0, j1 and so on.
func Claims(n int, slot int64) []store.ClaimRequest {
	var qs []store.ClaimRequest
	for i := range n {
		qs = append(qs, ClaimOf(fmt.Sprint("j", i), slot))
	}
	return qs
}

// BatchIsEvaluatedInOrder checks that an item of a batch sees the effect of earlier items, that an
// invalid item does not affect the others, and that an empty batch returns no results.
func BatchIsEvaluatedInOrder(t *testing.T, b Batcher) {
	q := newClaim()
	reusesID := newClaim() // another job
	reusesID.ID = q.ID
	rival := q
	rival.ID = store.NewClaimID()
	rival.Instance = "b"

	results := b.ClaimBatch(t.Context(), []store.ClaimRequest{0: q, 1: q, 2: reusesID, 3: rival, 4: newClaim()})
	verdicts := map[int]store.Verdict{0: store.VerdictWon, 1: store.VerdictWon, 3: store.VerdictRunning, 4: store.VerdictWon}
	for i, want := range verdicts {
		if results[i].Err != nil || results[i].Answer.Verdict != want {
			t.Errorf("item %d: %+v; want %v", i, results[i], want)
		}
	}
	if results[1].Answer.Token != results[0].Answer.Token {
		t.Errorf("the repeated claim has token %d; want %d", results[1].Answer.Token, results[0].Answer.Token)
	}
	if !modelwalk.SameError(results[2].Err, &store.InvalidError{Field: "claim id", Value: q.ID.String()}) {
		t.Errorf("item 2: %+v; want an invalid claim id", results[2])
	}

	// A repeated finish counts as recorded but changes nothing. One with another outcome is refused.
	failure := finishOf(q, results[0].Answer, store.OutcomeFailed)
	repeated, conflicting := failure, failure
	failure.Error = "x"
	repeated.Error = "y"
	conflicting.Outcome = store.OutcomeSuccess

	finishes := b.FinishBatch(t.Context(), []store.FinishRequest{failure, repeated, conflicting})
	if !finishes[0].Answer.Recorded || !finishes[1].Answer.Recorded || finishes[2].Answer.Recorded {
		t.Errorf("finishes %+v; want only the first two recorded", finishes)
	}
	if h := History(t, b, q.Job); len(h) != 1 || h[0].Error != "x" {
		t.Errorf("history %+v; want the first finish's error", h)
	}

	if results := b.ClaimBatch(t.Context(), nil); len(results) != 0 {
		t.Errorf("an empty batch returned %+v", results)
	}
}

// BadItemFailsAlone checks that a claim that the database rejects stores nothing and does not fail
// its batch. The database must reject job j2 with the message "disturbed" until repair is called.
// The function countRows returns the size of a table that gets one row for each grant.
func BadItemFailsAlone(t *testing.T, b Batcher, countRows func() int, repair func()) {
	qs := Claims(6, time.Now().UnixMilli())
	for i, r := range b.ClaimBatch(t.Context(), qs) {
		if i != 2 {
			if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
				t.Errorf("item %d: %+v; want won", i, r)
			}
		} else if !errors.Is(r.Err, store.ErrNotApplied) || !strings.Contains(r.Err.Error(), "disturbed") {
			t.Errorf("item 2: %+v; want not applied, with the database's message", r)
		}
	}

	if n := countRows(); n != 5 {
		t.Errorf("%d rows are kept; want 5", n)
	}

	repair()
	MustClaim(t, b, qs[2], store.VerdictWon)
}
