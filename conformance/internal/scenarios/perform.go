package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// Perform runs every scenario on every stage, with at most maxConcurrent plays running
// concurrently. Plays mostly wait, so maxConcurrent can be large. The stages share it evenly, so
// that no server has to serve all the plays. Plays start at least half a second apart. On each
// stage, scenarios that kill the store run last and sequentially.
//
// A play that misses an expectation while the CPU, the disk or the store stalls is rerun alone after
// all others have ended; see [Result.Again]. A play with a safety violation, such as two winners of
// a slot, is never rerun. Perform calls done for each result, never concurrently.
func Perform(ctx context.Context, stages []*Stage, scenarios []*Scenario, t Timing, maxConcurrent int, done func(*Result)) {
	var starts stagger
	play := func(st *Stage, s *Scenario) *Result {
		if st.skipReason(s) == "" {
			starts.await(ctx)
		}
		return st.Play(ctx, s, t)
	}
	perform(ctx, stages, scenarios, maxConcurrent, play, done)
}

// startInterval is the minimum time between the starts of two plays. A play uses most of its CPU
// time at the start, when it launches its instances and plugins and creates a namespace, so plays
// that start together stall each other.
const startInterval = 500 * time.Millisecond

// stagger spaces the starts of plays. The zero value is ready to use.
type stagger struct {
	mu   sync.Mutex
	next time.Time // the earliest start of the next play
}

// await returns when the caller may start a play, or when ctx is done.
func (s *stagger) await(ctx context.Context) {
	s.mu.Lock()
	delay := max(time.Until(s.next), 0)
	s.next = time.Now().Add(delay + startInterval)
	s.mu.Unlock()

	wait.For(ctx, delay) // the play reports a cancellation
}

// maxRetries is how many times a play is rerun because the machine was busy.
const maxRetries = 2

// perform implements Perform.
func perform(
	ctx context.Context, stages []*Stage, scenarios []*Scenario, maxConcurrent int,
	play func(*Stage, *Scenario) *Result, done func(*Result),
) {
	mayRetry := func(r *Result) bool { return r.inconclusive() && ctx.Err() == nil }

	var mu sync.Mutex // guards reruns, and serializes the calls of done
	var reruns []func()
	semaphore := make(chan struct{}, maxConcurrent)
	playOrDefer := func(st *Stage, s *Scenario) {
		semaphore <- struct{}{}
		r := play(st, s)
		<-semaphore

		mu.Lock()
		defer mu.Unlock()
		if !mayRetry(r) {
			done(r)
			return
		}
		reruns = append(reruns, func() {
			for n := 0; n < maxRetries && mayRetry(r); n++ {
				why := fmt.Sprintf("retried in isolation: the machine was busy, and stalled for %d ms", r.stall.Milliseconds())
				r = r.retry(why, func() *Result { return play(st, s) })
			}
			done(r)
		})
	}

	var allStages sync.WaitGroup
	for _, st := range stages {
		allStages.Go(func() {
			var stagePlays sync.WaitGroup
			perStage := (maxConcurrent + len(stages) - 1) / len(stages) // rounded up
			stageSemaphore := make(chan struct{}, perStage)
			for _, s := range scenarios {
				if s.Breaks != BreaksStore {
					stageSemaphore <- struct{}{}
					stagePlays.Go(func() {
						playOrDefer(st, s)
						<-stageSemaphore
					})
				}
			}
			stagePlays.Wait()

			for _, s := range scenarios {
				if s.Breaks == BreaksStore {
					playOrDefer(st, s)
				}
			}
		})
	}
	allStages.Wait()

	for _, rerun := range reruns {
		rerun()
	}
}

// OpenAll opens the stages concurrently, because servers are slow to start. If one fails to open,
// OpenAll closes the others.
func OpenAll(ctx context.Context, all []Options) ([]*Stage, error) {
	stages := make([]*Stage, len(all))
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i, o := range all {
		wg.Go(func() { stages[i], errs[i] = Open(ctx, o) })
	}
	wg.Wait()

	for i, err := range errs {
		if err == nil {
			continue
		}
		opened := slices.DeleteFunc(stages, func(st *Stage) bool { return st == nil })
		return nil, errors.Join(fmt.Errorf("%s: %w", all[i].Path, err), CloseAll(opened))
	}
	return stages, nil
}

// CloseAll closes stages.
func CloseAll(stages []*Stage) error {
	var errs []error
	for _, st := range stages {
		errs = append(errs, st.Close())
	}
	return errors.Join(errs...)
}
