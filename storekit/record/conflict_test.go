package record

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// Many instances at once: each attempt has one winner, each finish counts once.
func TestCellConflicts(t *testing.T) {
	m := newCells(noon)
	var all sync.WaitGroup
	var won, recorded atomic.Int64
	const instances, slots = 8, 30
	for i := range instances {
		b := open(t, Steps(m), "n")
		all.Go(func() {
			for n := range int64(slots) {
				q := ask("j", noon+n)
				q.Instance = fmt.Sprint(i)
				a, err := insist(t, b.Claim, q)
				if err != nil {
					t.Error(err)
				}
				if a.Verdict != store.VerdictWon {
					continue
				}
				won.Add(1)
				if i%2 == 0 { // else it goes on, and does not stand in the way
					r, err := insist(t, b.Finish, store.FinishRequest{Job: "j", Slot: q.Slot, Token: a.Token, Outcome: store.OutcomeSuccess})
					if err != nil || !r.Recorded {
						t.Error(r, err)
					}
					recorded.Add(1)
				}
			}
		})
	}
	all.Wait()
	h, err := open(t, Steps(m), "n").History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1000})
	if err != nil || len(h.Attempts) != int(won.Load()) {
		t.Fatalf("%d claims were granted, and the history has %d attempts, %v", won.Load(), len(h.Attempts), err)
	}
	ended := 0
	for i, a := range h.Attempts {
		if a.Attempt != 1 || i > 0 && h.Attempts[i-1].Token <= a.Token {
			t.Errorf("%+v was granted before %+v", a, h.Attempts[max(0, i-1)])
		}
		if a.Status == store.StatusSuccess {
			ended++
		}
	}
	if ended != int(recorded.Load()) {
		t.Errorf("%d finishes were recorded, and the history has %d", recorded.Load(), ended)
	}
}

// insist asks again while the outcome is unknown, as core does.
func insist[Q, A any](t *testing.T, call func(context.Context, Q) (A, error), q Q) (a A, err error) {
	for range 10 {
		if a, err = call(t.Context(), q); !store.IsUnknown(err) {
			break
		}
	}
	return a, err
}

// A writer that stands still before it reads the time of its write learns it from those who
// wrote since. After too many of them its outcome is unknown, until it asks again.
func TestCellWriterIsOvertaken(t *testing.T) {
	for others, unknown := range map[int64]bool{writesKept: false, writesKept + 1: true} {
		m := newCells(noon)
		b, other := open(t, Steps(m), "n"), open(t, Steps(m), "n")
		m.set = func(r Record, write func()) error {
			if write(); r.Key == "job.n.j" {
				m.set = nil
				for n := range others {
					win(t, other, ask("j", noon+1+n))
				}
			}
			return nil
		}
		q := ask("j", noon)
		if _, err := b.Claim(t.Context(), q); store.IsUnknown(err) != unknown || err != nil && !unknown {
			t.Errorf("after %d writes of others: %v; want unknown: %t", others, err, unknown)
		}
		if a := win(t, b, q); a.Attempt != 1 {
			t.Errorf("after %d writes of others, the same claim again: %+v; want attempt 1", others, a)
		}
	}
}
