package backendtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/stores/rowlock"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// lockedCallTimeout is the timeout of a batch with a locked job. The batch retries that job for about a
// quarter of the time, and the rest is the margin for a busy machine.
const lockedCallTimeout = 4 * time.Second

// LockedJobFailsAlone checks that a job whose row an operator has locked does not hold up the claims,
// heartbeats and finishes of the other jobs in its batch. The backend must also be a
// [storekit.HeartbeatBatcher]. The function lock must lock an existing job in an open transaction.
func LockedJobFailsAlone(t *testing.T, b Batcher, lock func(job string) (unlock func())) {
	const jobs, locked = 5, 2
	claims := make([]store.ClaimRequest, jobs)
	for i := range claims {
		claims[i] = ClaimOf(fmt.Sprint("j", i), time.Now().Add(-time.Second).UnixMilli())
		claims[i].Overlap = store.OverlapAllow
		claims[i].MaxLate = time.Hour
		claims[i].Lease = time.Hour
	}

	var heartbeats []store.HeartbeatRequest
	var finishes []store.FinishRequest
	for i, q := range claims {
		won := MustClaim(t, b, q, store.VerdictWon)
		heartbeats = append(heartbeats, heartbeatOf(q, won))
		finishes = append(finishes, finishOf(q, won, store.OutcomeSuccess))
		claims[i].Slot++
		claims[i].ID = store.NewClaimID()
	}

	unlock := lock(claims[locked].Job)
	checkFailsAlone(t, "claim", b.ClaimBatch, claims, locked,
		func(a store.ClaimAnswer) bool { return a.Verdict == store.VerdictWon })
	checkFailsAlone(t, "heartbeat", b.(storekit.HeartbeatBatcher).HeartbeatBatch, heartbeats, locked,
		func(a store.HeartbeatAnswer) bool { return a.Renewed })
	checkFailsAlone(t, "finish", b.FinishBatch, finishes, locked,
		func(a store.FinishAnswer) bool { return a.Recorded })
	unlock()

	if h := History(t, b, claims[locked].Job); len(h) != 1 || h[0].Status != store.StatusRunning {
		t.Errorf("the locked job's history = %+v, want only its first run, still running", h)
	}
	MustRenew(t, b, heartbeats[locked])
}

// checkFailsAlone sends qs, and then qs[locked] once more in the same batch. Only those two requests may fail.
func checkFailsAlone[Q, A any](
	t *testing.T, verb string, send func(context.Context, []Q) []store.Result[A], qs []Q, locked int, isAccepted func(A) bool,
) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), lockedCallTimeout)
	defer cancel()

	results := send(ctx, append(slices.Clone(qs), qs[locked]))
	if ctx.Err() != nil {
		inconclusive.Fatalf(t, "%s: the batch took its whole timeout of %v", verb, lockedCallTimeout)
	}

	for i, r := range results {
		switch isLocked := i == locked || i == len(qs); {
		case isLocked && !errors.Is(r.Err, rowlock.ErrLocked):
			t.Errorf("%s %d, of the locked job = %+v, want the error %v", verb, i, r, rowlock.ErrLocked)
		case isLocked:
		case r.Err != nil:
			testerr.Error(t, fmt.Errorf("%s %d, of a free job: %w", verb, i, r.Err))
		case !isAccepted(r.Answer):
			t.Errorf("%s %d, of a free job = %+v, want it accepted", verb, i, r.Answer)
		}
	}
}
