package record

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// lockedStore is a store in which a stalled process holds the lock of one key. If ignoreCancel is positive,
// Step ignores cancellation for that long.
type lockedStore struct {
	*memory
	key          string
	ignoreCancel time.Duration
	steps        atomic.Int32
}

func (locked *lockedStore) Step(ctx context.Context, lock []string, read []Range, decide Decide) error {
	locked.steps.Add(1)
	if slices.Contains(lock, locked.key) {
		time.Sleep(locked.ignoreCancel)
		<-ctx.Done()
		return fmt.Errorf("waiting for a lock: %w", ctx.Err())
	}
	return locked.memory.Step(ctx, lock, read, decide)
}

// A lock that is never released delays the other jobs of a batch by a second or two, but does not
// fail them.
func TestHeldLockDoesNotFailBatch(t *testing.T) {
	for _, ignoreCancel := range []time.Duration{0, time.Minute} {
		t.Run(fmt.Sprint("ignores cancellation for ", ignoreCancel), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				locked := &lockedStore{memory: newMemory(noon), key: "job.n.j40", ignoreCancel: ignoreCancel}
				b := open(t, locked, "n")
				var qs []store.ClaimRequest
				for n := range 100 {
					qs = append(qs, newClaim(fmt.Sprint("j", n), noon))
				}

				locked.steps.Store(0)
				began := time.Now()
				results := b.ClaimBatch(t.Context(), qs)
				if took := time.Since(began); took > ignoreCancel+batchLockTimeout+jobLockTimeout {
					t.Errorf("the batch took %v", took)
				}

				for n, r := range results {
					if ignoreCancel > 0 || n == 40 {
						if r.Err == nil || store.IsUnknown(r.Err) || r.Answer != (store.ClaimAnswer{}) {
							t.Errorf("job %d: %+v; want it ErrNotApplied", n, r)
						}
					} else if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
						t.Errorf("job %d: %+v; want a grant", n, r)
					}
				}
				if n := locked.steps.Load(); ignoreCancel > 0 && n != 1 {
					t.Errorf("a store that ignores cancellation received %d steps; want one", n)
				}
			})
		})
	}
}

// panicking is a store whose Get panics for one job.
type panicking struct{ *cellMemory }

func (p panicking) Get(ctx context.Context, keys []string) ([]Cell, error) {
	if slices.Contains(keys, "job.n.bad") {
		panic("a test")
	}
	return p.cellMemory.Get(ctx, keys)
}

// A panic is raised in the calling goroutine, where storekit recovers it. In another goroutine it
// would end the process.
func TestPanicReachesCaller(t *testing.T) {
	b := open(t, Steps(panicking{newCells(noon)}), "n")
	defer func() {
		if text, _ := recover().(string); !strings.Contains(text, "a test") || !strings.Contains(text, "panicking.Get") {
			t.Errorf("%q; want the panic's value and stack", text)
		}
	}()
	b.ClaimBatch(t.Context(), []store.ClaimRequest{newClaim("good", noon), newClaim("bad", noon)})
}

// If one job releases a claim id and another is granted it in the same step, the second job holds
// the id.
func TestClaimIDMovesToAnotherJob(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	q := newClaim("z", noon)
	mustWin(t, b, q)
	m.now += time.Minute.Milliseconds() // the lease expires

	q.Job = "a"
	for _, r := range b.ClaimBatch(t.Context(), []store.ClaimRequest{newClaim("z", noon+1), q}) {
		if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
			t.Fatalf("%+v; want a grant", r)
		}
	}

	q.Job = "third"
	if a, err := b.Claim(t.Context(), q); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("reusing the claim id for a third job: %+v, %v; want ErrInvalid", a, err)
	}
}

func TestIdenticalErrorsAreReportedOnce(t *testing.T) {
	texts := []string{"connection lost", "connection lost", "timeout"}
	err := runParallel(len(texts), 2, func(i int) error { return errors.New(texts[i]) })
	if want := "connection lost\ntimeout"; err == nil || err.Error() != want {
		t.Errorf("got error %q, want %q", err, want)
	}
}
