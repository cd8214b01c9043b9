package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/internal/wait"
)

// Perform plays the scenarios on all stages, at most so many at once over all of
// them: plays mostly wait. On each stage, those that kill the store come last and
// one after the other. A play that missed an expectation while the machine stalled is played
// again, alone, when all others are over: see [Result.Again]. A play with a safety violation,
// such as two winners of a slot, is never played again. done is called for each result, one
// at a time.
func Perform(ctx context.Context, stages []*Stage, scenarios []*Scenario, t Timing, most int, done func(*Result)) {
	perform(ctx, stages, scenarios, most, func(st *Stage, s *Scenario) *Result { return st.Play(ctx, s, t) }, done)
}

// repeats is how often a play that a busy machine disturbed is played again.
const repeats = 2

// perform implements Perform.
func perform(ctx context.Context, stages []*Stage, scenarios []*Scenario, most int, play func(*Stage, *Scenario) *Result, done func(*Result)) {
	mayRetry := func(r *Result) bool { return r.inconclusive() && ctx.Err() == nil }
	var mu sync.Mutex
	slots := make(chan struct{}, most)
	var again []func()
	one := func(st *Stage, s *Scenario) {
		slots <- struct{}{}
		r := play(st, s)
		<-slots
		mu.Lock()
		defer mu.Unlock()
		if !mayRetry(r) {
			done(r)
			return
		}
		again = append(again, func() {
			for n := 0; n < repeats && mayRetry(r); n++ {
				why := fmt.Sprintf("played again, alone: the machine was busy, and stood still for %d ms", r.stall.Milliseconds())
				r = r.retry(why, func() *Result { return play(st, s) })
			}
			done(r)
		})
	}
	var all sync.WaitGroup
	for _, st := range stages {
		all.Go(func() {
			var side sync.WaitGroup
			for _, s := range scenarios {
				if s.Breaks != BreaksStore {
					side.Go(func() { one(st, s) })
				}
			}
			side.Wait()
			for _, s := range scenarios {
				if s.Breaks == BreaksStore {
					one(st, s)
				}
			}
		})
	}
	all.Wait()
	for _, play := range again {
		play()
	}
}

// muchStall is for how long a machine that is busy keeps a process waiting, and one that is
// not does not. The plays' own margins are of that size.
const muchStall = 150 * time.Millisecond

// watchStalls begins to measure for how long this process is not let run when it is to.
// The function returned ends that, and returns the longest time.
func watchStalls() (longest func() time.Duration) {
	const tick = 20 * time.Millisecond
	ctx, stop := context.WithCancel(context.Background())
	most := make(chan time.Duration)
	go func() {
		var worst time.Duration
		for start := time.Now(); wait.For(ctx, tick) == nil; start = time.Now() {
			worst = max(worst, time.Since(start)-tick)
		}
		most <- worst
	}()
	return func() time.Duration { stop(); return <-most }
}

// OpenAll opens stages side by side, since servers take their time to start. Those
// that were opened are closed if one can't be.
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
