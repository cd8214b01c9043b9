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

// held is a store in which a frozen process has the lock of a key. It is called back if deaf
// is false.
type held struct {
	*memory
	key   string
	deaf  time.Duration
	steps atomic.Int32
}

func (h *held) Step(ctx context.Context, lock []string, read []Range, decide Decide) error {
	h.steps.Add(1)
	if slices.Contains(lock, h.key) {
		time.Sleep(h.deaf)
		<-ctx.Done()
		return fmt.Errorf("waiting for a lock: %w", ctx.Err())
	}
	return h.memory.Step(ctx, lock, read, decide)
}

// One lock that is not given back costs the others of a batch a second or two, and each of
// them is judged.
func TestFrozenHolder(t *testing.T) {
	for _, deaf := range []time.Duration{0, time.Minute} {
		t.Run(fmt.Sprint("deaf for ", deaf), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := &held{memory: newMemory(noon), key: "job.n.j40", deaf: deaf}
				b := open(t, h, "n")
				var qs []store.ClaimRequest
				for n := range 100 {
					qs = append(qs, ask(fmt.Sprint("j", n), noon))
				}
				h.steps.Store(0)
				began := time.Now()
				results := b.ClaimBatch(t.Context(), qs)
				if took := time.Since(began); took > deaf+patienceAll+patienceOne {
					t.Errorf("the batch took %v", took)
				}
				for n, r := range results {
					if deaf > 0 || n == 40 {
						if r.Err == nil || store.IsUnknown(r.Err) || r.Answer != (store.ClaimAnswer{}) {
							t.Errorf("job %d: %+v; want it surely not applied", n, r)
						}
					} else if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
						t.Errorf("job %d: %+v; want it won", n, r)
					}
				}
				if n := h.steps.Load(); deaf > 0 && n != 1 {
					t.Errorf("a store that is not called back was asked for %d steps; want one", n)
				}
			})
		})
	}
}

// panicking is a store that panics for a job.
type panicking struct{ *cellMemory }

func (p panicking) Get(ctx context.Context, keys []string) ([]Cell, error) {
	if slices.Contains(keys, "job.n.bad") {
		panic("a test")
	}
	return p.cellMemory.Get(ctx, keys)
}

// A panic comes out of the call, where it is guarded against, and not in a goroutine, where it
// would end the process.
func TestPanicOfACall(t *testing.T) {
	b := open(t, Steps(panicking{newCells(noon)}), "n")
	defer func() {
		if text, _ := recover().(string); !strings.Contains(text, "a test") || !strings.Contains(text, "panicking.Get") {
			t.Errorf("%q; want the panic, and where it was", text)
		}
	}()
	b.ClaimBatch(t.Context(), []store.ClaimRequest{ask("good", noon), ask("bad", noon)})
}

// A claim id that one job gives back and another is granted in the same step is that one's.
func TestIDChangesItsJob(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	q := ask("z", noon)
	win(t, b, q)
	m.now += time.Minute.Milliseconds() // its lease is over
	q.Job = "a"
	for _, r := range b.ClaimBatch(t.Context(), []store.ClaimRequest{ask("z", noon+1), q}) {
		if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
			t.Fatalf("%+v; want it won", r)
		}
	}
	q.Job = "third"
	if a, err := b.Claim(t.Context(), q); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("the id with a third job: %+v, %v; want it invalid", a, err)
	}
}
