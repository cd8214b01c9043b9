package record

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// With many concurrent instances, each attempt has one winner and each finish is recorded once.
func TestCellConflicts(t *testing.T) {
	m := newCells(noon)
	var all sync.WaitGroup
	var won, recorded atomic.Int64
	const instances, slots = 8, 30
	for i := range instances {
		b := open(t, Steps(m), "n")
		all.Go(func() {
			for n := range int64(slots) {
				q := newClaim("j", noon+n)
				q.Instance = fmt.Sprint(i)
				a, err := retryUnknown(t, b.Claim, q)
				if err != nil {
					t.Error(err)
				}
				if a.Verdict != store.VerdictWon {
					continue
				}

				won.Add(1)
				if i%2 == 0 { // the other runs stay unfinished and do not block claims
					r, err := retryUnknown(t, b.Finish, store.FinishRequest{Job: "j", Slot: q.Slot, Token: a.Token, Outcome: store.OutcomeSuccess})
					if err != nil || !r.Recorded {
						t.Errorf("Finish = %+v, %v; want it recorded", r, err)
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
		if a.Attempt != 1 || (i > 0 && h.Attempts[i-1].Token <= a.Token) {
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

// retryUnknown repeats a call while its outcome is unknown, as core does.
func retryUnknown[Q, A any](t *testing.T, call func(context.Context, Q) (A, error), q Q) (a A, err error) {
	for range 10 {
		if a, err = call(t.Context(), q); !store.IsUnknown(err) {
			break
		}
	}
	return a, err
}

// A writer that stalls before reading the time of its write finds that time in cellDoc.Writes.
// After too many later writes, its outcome is unknown until it repeats the request.
func TestCellWriterIsOvertaken(t *testing.T) {
	for others, unknown := range map[int64]bool{maxWriteStamps: false, maxWriteStamps + 1: true} {
		m := newCells(noon)
		b := open(t, Steps(m), "n")
		other := open(t, Steps(m), "n")
		m.set = func(r Record, write func()) error {
			write()
			if r.Key == "job.n.j" {
				m.set = nil
				for n := range others {
					mustWin(t, other, newClaim("j", noon+1+n))
				}
			}
			return nil
		}

		q := newClaim("j", noon)
		if _, err := b.Claim(t.Context(), q); store.IsUnknown(err) != unknown || (err != nil && !unknown) {
			t.Errorf("after %d writes by other instances: %v; want unknown: %t", others, err, unknown)
		}
		if a := mustWin(t, b, q); a.Attempt != 1 {
			t.Errorf("repeated claim after %d writes by other instances: %+v; want attempt 1", others, a)
		}
	}
}

// A call with a long timeout can outlast the stamp of its write. Its outcome is then unknown, and
// repeating the claim returns the same grant.
func TestSlowWriterOutlastsItsStamp(t *testing.T) {
	for name, test := range map[string]struct {
		stall       int64 // milliseconds
		laterWrites int64
		unknown     bool
	}{
		"at the age limit":  {stall: maxStampAge, laterWrites: 2},
		"overwritten once":  {stall: 2 * maxStampAge, laterWrites: 1},
		"overwritten twice": {stall: maxStampAge + 1, laterWrites: 2, unknown: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, kindConfirmer)
			q := newClaim("j", noon)
			q.Lease = time.Hour
			want := mustWin(t, w.clone().b, q).Token
			slow := w.before(trip{method: "Get", key: "job.n.j", n: 1}, func() {
				w.cellMemory.mu.Lock()
				w.now += test.stall
				w.cellMemory.mu.Unlock()

				for n := range test.laterWrites {
					mustWin(t, w.b, newClaim("j", noon+1+n))
				}
			})

			_, err := slow.Claim(t.Context(), q)
			if test.unknown && !store.IsUnknown(err) {
				t.Errorf("error = %v, want an unknown outcome", err)
			}
			if !test.unknown && err != nil {
				t.Errorf("error = %v, want none", err)
			}

			if got := mustWin(t, w.b, q).Token; got != want {
				t.Errorf("token of the repeated claim = %d, want %d", got, want)
			}
		})
	}
}
