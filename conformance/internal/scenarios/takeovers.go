package scenarios

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// Takeovers measures takeover times on a lease backend. It kills the given number of runners with
// SIGKILL, each at a random point between heartbeats and with a standby instance present. It
// returns the times from each kill to the start of the standby's handler, in ascending order.
// maxConcurrent limits the number of concurrent plays.
func (st *Stage) Takeovers(ctx context.Context, t Timing, kills, maxConcurrent int) ([]time.Duration, error) {
	return st.measureRestarts(ctx, t, kill, "kill -9", kills, maxConcurrent)
}

// HandOvers is like Takeovers, but stops the runners with SIGTERM, as a deploy does.
func (st *Stage) HandOvers(ctx context.Context, t Timing, stops, maxConcurrent int) ([]time.Duration, error) {
	return st.measureRestarts(ctx, t, stop, "SIGTERM", stops, maxConcurrent)
}

// Pauses measures how well runs on a lease backend survive stalls. It freezes the given number of
// healthy runners for the duration pause, each at a random point between heartbeats and with a
// standby instance present. It returns how many kept their run. maxConcurrent limits the number of
// concurrent plays.
func (st *Stage) Pauses(ctx context.Context, t Timing, pause time.Duration, times, maxConcurrent int) (kept int, err error) {
	keepsRun := Expectation{
		Says: "the holder keeps its run, unless it was frozen for longer than intended",
		Check: func(r *Record) (string, error) {
			excess := r.act("SIGCONT", 1).At.Sub(r.act("SIGSTOP", 1).At) - pause
			if len(r.History[job]) > 1 && excess > 50*time.Millisecond {
				return "", fmt.Errorf("%w: the holder was frozen %v longer than intended", errTooSlow, excess)
			}
			return "", nil
		},
	}

	records, err := st.repeat(ctx, t, times, maxConcurrent, &Scenario{
		Jobs: func(t Timing) []hostprog.Job { return once(pause + 6*t.Heartbeat) },
		Script: func(t Timing) []Step {
			return script(
				startBefore("A", "B"),
				awaitRun(job, 1, "runner"),
				betweenBeats(t),
				freeze("runner"),
				after(pause),
				thaw("runner"),
				awaitLine("", "succeeded", job),
			)
		},
		Lease: []Expectation{neverEarly(), keepsRun},
	})

	for _, r := range records {
		if len(r.History[job]) == 1 { // no second attempt
			kept++
		}
	}
	return kept, err
}

// betweenBeats waits until a moment that falls anywhere between two heartbeats.
func betweenBeats(t Timing) Step { return after(t.Heartbeat + rand.N(2*t.Heartbeat)) }

// measureRestarts returns the sorted times from ending each runner to the start of the run's next
// attempt.
func (st *Stage) measureRestarts(
	ctx context.Context, t Timing, end func(role string) Step, act string, times, maxConcurrent int,
) ([]time.Duration, error) {
	records, err := st.repeat(ctx, t, times, maxConcurrent, &Scenario{
		Jobs: func(t Timing) []hostprog.Job { return once(3 * t.Lease) },
		Script: func(t Timing) []Step {
			return script(
				startBefore("A", "B"),
				awaitRun(job, 1, "runner"),
				betweenBeats(t),
				end("runner"),
				awaitRun(job, 2, "backup"),
			)
		},
		Lease: []Expectation{neverEarly()},
	})

	var took []time.Duration
	for _, r := range records {
		d, startErr := r.untilStart(job, 2, act)
		took = append(took, d)
		err = errors.Join(err, startErr)
	}
	slices.Sort(took)
	return took, err
}

// repeat plays a scenario the given number of times, and returns the records of the plays that
// passed.
func (st *Stage) repeat(ctx context.Context, t Timing, times, maxConcurrent int, s *Scenario) ([]*Record, error) {
	if st.Kind != store.KindLease {
		return nil, fmt.Errorf("%s is a claim-only backend, which does not support takeovers", st.Name)
	}

	var plays errgroup.Group
	plays.SetLimit(maxConcurrent)
	records := make([]*Record, times)
	faults := make([]error, times)
	for i := range times {
		plays.Go(func() error {
			r := st.Play(ctx, s, t)
			faults[i] = r.joinedErrors()
			if faults[i] == nil {
				records[i] = r.Record
			}
			return nil
		})
	}
	_ = plays.Wait()

	passed := slices.DeleteFunc(records, func(r *Record) bool { return r == nil })
	return passed, errors.Join(faults...)
}
