package rabbitmqstore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/inconclusive"
)

// contest is a set of callers that claim the same successive slots of one job until end is called.
type contest struct {
	abandoned sync.Map // the slots that a caller stopped claiming without an answer

	end     func() // stops the callers and waits for them
	mu      sync.Mutex
	claimed int64 // number of slots claimed
	winners map[int64][]string
	answers map[string]int
	lastWin time.Time
	gap     time.Duration // longest time without a winner since the last report
}

func startContest(t *testing.T, backends []*Backend) *contest {
	r := &contest{winners: map[int64][]string{}, answers: map[string]int{}, lastWin: time.Now()}
	ctx, cancel := context.WithCancel(context.Background())
	var callers sync.WaitGroup
	for i := range 4 * len(backends) {
		callers.Go(func() {
			for slot := int64(0); ctx.Err() == nil; slot++ {
				r.claim(t, backends[i%len(backends)], slot, fmt.Sprint("caller ", i))
			}
		})
	}
	r.end = func() {
		cancel()
		callers.Wait()
	}
	return r
}

// claim retries until it gets an answer. It uses a new claim ID after ErrNotApplied, and keeps the
// ID once an outcome was unknown. A claim that is wrongly reported as not applied therefore leaves
// its slot without a winner.
func (r *contest) claim(t *testing.T, b *Backend, slot int64, caller string) {
	q := claimOf("contested", slot)
	q.Instance = caller
	unknown := false
	for deadline := time.Now().Add(2 * time.Minute); ; {
		a, err := b.Claim(context.Background(), q)
		r.record(t, q, a, err)
		switch {
		case err == nil:
			return
		case errors.Is(err, store.ErrInvalid) || t.Failed():
			t.Errorf("slot %d: %v", slot, err)
			return
		case time.Now().After(deadline):
			inconclusive.Errorf(t, "slot %d got no answer in time: %v", slot, err)
			r.abandoned.Store(slot, true)
			return
		case !errors.Is(err, store.ErrNotApplied):
			unknown = true
		case !unknown:
			q.ID = store.NewClaimID()
		}
	}
}

// record counts an answer. It reports a double grant immediately, because a timeout can end the
// test before the final evaluation.
func (r *contest) record(t *testing.T, q store.ClaimRequest, a store.ClaimAnswer, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.claimed = max(r.claimed, q.Slot+1)
	switch {
	case errors.Is(err, store.ErrNotApplied):
		r.answers["not applied"]++
	case err != nil:
		r.answers["unknown"]++
	default:
		r.answers[a.Verdict.String()]++
		if a.Verdict == store.VerdictWon {
			r.winners[q.Slot] = append(r.winners[q.Slot], q.Instance)
			if w := r.winners[q.Slot]; len(w) > 1 {
				t.Errorf("slot %d was won by %q; want one winner", q.Slot, w)
			}
			r.gap, r.lastWin = max(r.gap, time.Since(r.lastWin)), time.Now()
		}
	}
}

func (r *contest) won() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.winners)
}

// awaitProgress waits until a hundred more slots are won.
func (r *contest) awaitProgress(t *testing.T, when string) {
	t.Helper()
	n := r.won()
	await.Within(t, when+": 100 more slots are won", 2*time.Minute, func() bool { return r.won() >= n+100 })
	r.mu.Lock()
	defer r.mu.Unlock()
	t.Logf("%s: the longest time without a winner was %v; answers so far: %v", when, r.gap.Round(time.Millisecond), r.answers)
	r.gap = 0
}

// verify checks that each claimed slot has exactly one winner, and that b reads the same winner
// from the log.
func (r *contest) verify(t *testing.T, b *Backend) {
	t.Helper()
	for slot := range r.claimed {
		if _, ok := r.abandoned.Load(slot); ok {
			continue
		}
		if w := r.winners[slot]; len(w) != 1 {
			t.Errorf("slot %d was won by %q; want one", slot, w)
			continue
		}
		b.link.withState(func(b *logState) {
			if _, run := b.run("contested", slot); run == nil || run.Instance != r.winners[slot][0] {
				t.Errorf("slot %d was won by %q, but the log records %+v", slot, r.winners[slot], run)
			}
		})
	}
}
