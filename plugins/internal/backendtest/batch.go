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
	q, foreign := newClaim(), newClaim()
	foreign.ID = q.ID
	rival := q
	rival.ID = store.NewClaimID()
	rival.Instance = "b"

	r := b.ClaimBatch(t.Context(), []store.ClaimRequest{q, q, foreign, rival, newClaim()})
	verdicts := map[int]store.Verdict{0: store.VerdictWon, 1: store.VerdictWon, 3: store.VerdictRunning, 4: store.VerdictWon}
	for i, want := range verdicts {
		if r[i].Err != nil || r[i].Answer.Verdict != want {
			t.Errorf("item %d: %+v; want %v", i, r[i], want)
		}
	}
	if r[1].Answer.Token != r[0].Answer.Token {
		t.Errorf("the repeated claim has token %d; want %d", r[1].Answer.Token, r[0].Answer.Token)
	}
	if !modelwalk.SameError(r[2].Err, &store.InvalidError{Field: "claim id", Value: q.ID.String()}) {
		t.Errorf("item 2: %+v; want an invalid claim id", r[2])
	}

	end := finishOf(q, r[0].Answer, store.OutcomeFailed)
	again, late := end, end
	end.Error = "x"
	again.Error = "y"
	late.Outcome = store.OutcomeSuccess

	f := b.FinishBatch(t.Context(), []store.FinishRequest{end, again, late})
	if !f[0].Answer.Recorded || !f[1].Answer.Recorded || f[2].Answer.Recorded {
		t.Errorf("finishes %+v; want only the first two recorded", f)
	}
	if h := History(t, b, q.Job); len(h) != 1 || h[0].Error != "x" {
		t.Errorf("history %+v; want the first finish's error", h)
	}

	if r := b.ClaimBatch(t.Context(), nil); len(r) != 0 {
		t.Errorf("an empty batch returned %+v", r)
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
