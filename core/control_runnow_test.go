package core_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

// runNowResult is a RunNow request and its result.
type runNowResult struct {
	slot int64
	err  error
}

// TestRunNowResultsMatchTheStore calls RunNow on three instances while connections fail. A
// successful request must have a granted run, a refused request must have none, and no attempt may
// start twice.
func TestRunNowResultsMatchTheStore(t *testing.T) {
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			w := newWorld(t, model.Options{})
			at(time.Minute + time.Second)
			job := core.Job{Name: "job", Schedule: core.Every(20 * time.Second), Timing: core.Timing{Lease: 6 * time.Second}, Handler: w.working(3 * time.Second)}
			all := []*instance{w.start(core.Options{MaxRuns: 1}, job), w.start(core.Options{}, job), w.start(core.Options{}, job)}
			const clicks = 40
			answers := make(chan runNowResult, clicks)
			var slots []int64
			for range clicks {
				time.Sleep(time.Duration(rng.IntN(8000)) * time.Millisecond)
				all[rng.IntN(3)].link.set([]fault{whole, whole, whole, cut, mute}[rng.IntN(5)])
				slot := time.Now().UnixMilli()
				if len(slots) > 0 && rng.IntN(3) == 0 {
					slot = slots[len(slots)-1] // repeat the previous request
				}
				slots = append(slots, slot)
				in := all[rng.IntN(3)]
				go func() {
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
					defer cancel()
					answers <- runNowResult{slot, in.RunNow(ctx, "job", slot, kim)}
				}()
			}
			for _, in := range all {
				in.link.set(whole)
			}
			time.Sleep(5 * time.Minute)
			type attempt struct {
				slot   int64
				number int
			}
			begun, has := map[attempt]bool{}, map[int64]bool{}
			for _, r := range w.ran() {
				a := attempt{r.Slot, r.Attempt}
				if begun[a] {
					t.Errorf("seed %d: run %+v started twice", seed, a)
				}
				begun[a], has[r.Slot] = true, true
			}
			granted := map[int64]bool{} // includes grants whose response did not arrive before a newer slot was due
			h, err := w.st.History(t.Context(), store.HistoryRequest{Job: "job", Limit: 1000})
			ok(t, err)
			for _, a := range h.Attempts {
				granted[a.Slot] = true
			}
			maybe := map[int64]bool{} // slots for which RunNow returned success or an unknown outcome
			var heard []runNowResult
			for range clicks {
				c := <-answers
				heard = append(heard, c)
				maybe[c.slot] = maybe[c.slot] || c.err == nil || errors.Is(c.err, store.ErrUnknown)
			}
			for _, c := range heard {
				if c.err == nil && !granted[c.slot] {
					t.Errorf("seed %d: slot %d has no run, but RunNow succeeded", seed, c.slot)
				}
				if !maybe[c.slot] && has[c.slot] {
					t.Errorf("seed %d: slot %d has a run, but every RunNow returned %v", seed, c.slot, c.err)
				}
			}
		})
	}
}
