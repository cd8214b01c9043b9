package rabbitmqstore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/await"
)

// contest is many callers who ask for the same slots of one job, one after the other,
// until it ends.
type contest struct {
	end     func() // and waits for the callers
	mu      sync.Mutex
	asked   int64 // slots
	winners map[int64][]string
	answers map[string]int
	lastWin time.Time
	gap     time.Duration // the longest without a winner since it was looked at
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

// claim asks until there is an answer: with the same claim id from the first time on that
// it is unknown if the claim was made, and with another as long as it surely was not. If it
// was all the same, the slot has no winner.
func (r *contest) claim(t *testing.T, b *Backend, slot int64, caller string) {
	q := claimOf("contested", slot)
	q.Instance = caller
	unknown := false
	for deadline := time.Now().Add(2 * time.Minute); ; {
		a, err := b.Claim(context.Background(), q)
		r.note(t, q, a, err)
		switch {
		case err == nil:
			return
		case errors.Is(err, store.ErrInvalid) || time.Now().After(deadline) || t.Failed():
			t.Errorf("slot %d: %v", slot, err)
			return
		case !errors.Is(err, store.ErrNotApplied):
			unknown = true
		case !unknown:
			q.ID = store.NewClaimID()
		}
	}
}

// note counts an answer. It reports a double grant immediately, because a timeout can end the
// test before the final evaluation.
func (r *contest) note(t *testing.T, q store.ClaimRequest, a store.ClaimAnswer, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked = max(r.asked, q.Slot+1)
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

// goesOn waits until a hundred more slots are won.
func (r *contest) goesOn(t *testing.T, when string) {
	t.Helper()
	n := r.won()
	await.Within(t, when+": 100 more slots are won", 2*time.Minute, func() bool { return r.won() >= n+100 })
	r.mu.Lock()
	defer r.mu.Unlock()
	t.Logf("%s: the longest time without a winner was %v; answers so far: %v", when, r.gap.Round(time.Millisecond), r.answers)
	r.gap = 0
}

// judge wants one winner for each slot that was asked for, and that another backend
// reads the same in the log.
func (r *contest) judge(t *testing.T, b *Backend) {
	t.Helper()
	for slot := range r.asked {
		if w := r.winners[slot]; len(w) != 1 {
			t.Errorf("slot %d was won by %q; want one", slot, w)
			continue
		}
		b.link.withBook(func(b *book) {
			if _, run := b.run("contested", slot); run == nil || run.Instance != r.winners[slot][0] {
				t.Errorf("slot %d was won by %q, and the log says %+v", slot, r.winners[slot], run)
			}
		})
	}
}
