package natsstore

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// withGrowingWindow runs test with the given memory window, and doubles the window as long as test
// returns false to report that the machine was too slow.
func withGrowingWindow(t *testing.T, window time.Duration, test func(*testing.T, time.Duration) bool) {
	t.Helper()
	for w := window; !test(t, w); w *= 2 {
		if w > 8*window {
			t.Fatalf("the machine is too slow for a window of %v", w)
		}
		t.Logf("the machine is too slow for a window of %v", w)
	}
}

// TestWindowEdges checks that a slot stays taken for the whole memory window regardless of the
// history size, and can be claimed again some time after it.
func TestWindowEdges(t *testing.T) {
	t.Parallel()
	withGrowingWindow(t, 4*time.Second, windowEdges)
}

func windowEdges(t *testing.T, window time.Duration) bool {
	o := options(t)
	o["duplicateWindow"] = window.String()
	a, b := open(t, o), open(t, o)
	newClaim := func(slot int64) store.ClaimRequest {
		q := claimOf("j", noon+slot)
		q.HistorySize = 1 // must not matter
		return q
	}

	called := time.Now()
	first := newClaim(0)
	w := mustClaim(t, a, first, store.VerdictWon)
	for slot := range int64(50) {
		q := newClaim(1 + slot)
		w := mustClaim(t, a, q, store.VerdictWon)
		mustFinish(t, a, finishOf(q, w.Token, store.OutcomeSuccess), true)
	}

	time.Sleep(time.Until(called.Add(window - window/4)))
	refused := b.ClaimBatch(t.Context(), []store.ClaimRequest{newClaim(0), newClaim(1), newClaim(50)})
	again, err := b.Claim(t.Context(), first)
	if time.Since(called) > window {
		return false
	}

	for i, r := range refused {
		if r.Err != nil || r.Answer.Verdict != store.VerdictFinished {
			t.Errorf("before the window ends, a claim of slot %d returned %+v; want verdict finished", i, r)
		}
	}
	if err != nil || again != w {
		t.Errorf("the winner again: %+v, %v; want %+v", again, err, w)
	}

	// The slot must expire eventually, as Describe declares. The server removes expired messages
	// only periodically.
	var second store.ClaimAnswer
	await.Within(t, "the slot is forgotten", window+30*time.Second, func() bool {
		var err error
		second, err = b.Claim(t.Context(), newClaim(0))
		return err == nil && second.Verdict == store.VerdictWon
	})

	passed := time.Since(called)
	if passed < window {
		t.Errorf("the store forgot the slot after %v, before its memory window of %v ended", passed, window)
	}
	if second.Token <= w.Token {
		t.Errorf("token = %d, want more than %d", second.Token, w.Token)
	}
	t.Logf("forgotten after %v", passed.Round(time.Millisecond))
	return true
}

// TestLongRuns checks that the winner can finish a run that outlasts the memory window, once,
// unless the slot was granted again in the meantime. The finish starts a new window for the slot.
func TestLongRuns(t *testing.T) {
	t.Parallel()
	o := options(t)
	o["duplicateWindow"] = "3s" // plus a margin of 1 s; the last claim below must fall within it
	a, b := open(t, o), open(t, o)

	long := claimOf("j", noon)
	failed := claimOf("j", noon+1)
	taken := claimOf("j", noon+2)
	longGrant := mustClaim(t, a, long, store.VerdictWon)
	failedGrant := mustClaim(t, a, failed, store.VerdictWon)
	takenGrant := mustClaim(t, a, taken, store.VerdictWon)

	await.Within(t, "the claims stream has forgotten", 30*time.Second, func() bool {
		slots, err := b.api.subjects(t.Context(), b.settings.layout.claims, b.settings.layout.jobFilter("j"))
		return err == nil && len(slots) == 0
	})
	h := history(t, b, "j")
	if len(h) != 3 {
		t.Fatalf("history = %+v, want three runs", h)
	}
	for i, want := range []store.Token{takenGrant.Token, failedGrant.Token, longGrant.Token} {
		if h[i].Token != want {
			t.Fatalf("run %d: Token = %d, want %d", i, h[i].Token, want)
		}
	}
	if h[2].Status != store.StatusRunning || h[2].StartedAt == 0 {
		t.Fatalf("the long run is %+v, want it running with a start time", h[2])
	}

	// Another instance wins the expired slot, so the first instance's finish is not recorded.
	next := claimOf("j", taken.Slot)
	next.Instance = "b"
	nextGrant := mustClaim(t, b, next, store.VerdictWon)
	mustFinish(t, a, finishOf(taken, takenGrant.Token, store.OutcomeSuccess), false)
	mustFinish(t, b, finishOf(next, nextGrant.Token, store.OutcomeSuccess), true)
	mustFinish(t, a, finishOf(taken, takenGrant.Token, store.OutcomeSuccess), false)

	// The other runs need the right token, and only their first outcome is recorded.
	mustFinish(t, b, finishOf(long, longGrant.Token+1, store.OutcomeSuccess), false)
	mustFinish(t, b, finishOf(long, longGrant.Token, store.OutcomeSuccess), true)
	mustFinish(t, a, finishOf(long, longGrant.Token, store.OutcomeSuccess), true)
	mustFinish(t, a, finishOf(long, longGrant.Token, store.OutcomeFailed), false)
	mustFinish(t, a, finishOf(failed, failedGrant.Token, store.OutcomeFailed), true)

	h = history(t, b, "j")
	want := []store.Status{store.StatusSuccess, store.StatusFailed, store.StatusSuccess}
	for i, at := range h {
		if at.Status != want[i] {
			t.Errorf("run %d: Status = %v, want %v", i, at.Status, want[i])
		}
		if at.EndedAt < at.StartedAt || at.StartedAt == 0 {
			t.Errorf("run %d: StartedAt = %d, EndedAt = %d; want both set, in order", i, at.StartedAt, at.EndedAt)
		}
	}
	if h[0].Instance != "b" || h[0].Token != nextGrant.Token {
		t.Errorf("%+v; want the second runner's", h[0])
	}

	// The finish keeps the slot taken for another window.
	mustClaim(t, b, claimOf("j", long.Slot), store.VerdictFinished)
}
