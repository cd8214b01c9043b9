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
	"github.com/anarchon-go/anarchon/internal/hostprog"
)

// Takeovers kills runners with kill -9, each with a backup beside it and at another
// moment between two heartbeats, and returns how long it took from each kill until
// the backup's handler began, the shortest first. At most so many are killed at once.
// It is for lease backends.
func (st *Stage) Takeovers(ctx context.Context, t Timing, kills, most int) ([]time.Duration, error) {
	return st.goesOn(ctx, t, kill, "kill -9", kills, most)
}

// HandOvers is Takeovers for runners that are stopped with SIGTERM, as in a deploy.
func (st *Stage) HandOvers(ctx context.Context, t Timing, stops, most int) ([]time.Duration, error) {
	return st.goesOn(ctx, t, stop, "SIGTERM", stops, most)
}

// Pauses freezes healthy runners, each with a backup beside it and at another moment
// between two heartbeats, and returns how many kept their run. At most so many are frozen at
// once. It is for lease backends.
func (st *Stage) Pauses(ctx context.Context, t Timing, pause time.Duration, times, most int) (kept int, err error) {
	records, err := st.repeat(ctx, t, times, most, &Scenario{
		Jobs: func(t Timing) []hostprog.Job { return once(pause + 6*t.Heartbeat) },
		Script: func(t Timing) []Step {
			return script(startBefore("A", "B"), awaitRun(job, 1, "runner"), betweenBeats(t), freeze("runner"), after(pause), thaw("runner"),
				awaitLine("", "succeeded", job))
		},
		Lease: []Expectation{neverEarly(), {"it keeps its run, unless it was frozen for longer", func(r *Record) (string, error) {
			by := r.act("SIGCONT", 1).At.Sub(r.act("SIGSTOP", 1).At) - pause
			if len(r.History[job]) > 1 && by > 50*time.Millisecond {
				return "", fmt.Errorf("%w: it was frozen for %v more", errTooSlow, by)
			}
			return "", nil
		}}},
	})
	for _, r := range records {
		if len(r.History[job]) == 1 {
			kept++
		}
	}
	return kept, err
}

// betweenBeats waits until a moment that falls anywhere between two heartbeats.
func betweenBeats(t Timing) Step { return after(t.Heartbeat + rand.N(2*t.Heartbeat)) }

// goesOn returns how long it took from each end of a runner until its run was begun again.
func (st *Stage) goesOn(ctx context.Context, t Timing, end func(role string) Step, act string, times, most int) ([]time.Duration, error) {
	records, err := st.repeat(ctx, t, times, most, &Scenario{
		Jobs: func(t Timing) []hostprog.Job { return once(3 * t.Lease) },
		Script: func(t Timing) []Step {
			return script(startBefore("A", "B"), awaitRun(job, 1, "runner"), betweenBeats(t), end("runner"), awaitRun(job, 2, "backup"))
		},
		Lease: []Expectation{neverEarly()},
	})
	var took []time.Duration
	for _, r := range records {
		d, never := r.untilStart(job, 2, act)
		took, err = append(took, d), errors.Join(err, never)
	}
	slices.Sort(took)
	return took, err
}

// repeat plays a scenario so often, and returns the records of the plays that went as
// they must.
func (st *Stage) repeat(ctx context.Context, t Timing, times, most int, s *Scenario) ([]*Record, error) {
	if st.Kind != store.KindLease {
		return nil, fmt.Errorf("%s is a claim-only backend: nobody takes a run over", st.Name)
	}
	var plays errgroup.Group
	plays.SetLimit(most)
	records, faults := make([]*Record, times), make([]error, times)
	for i := range times {
		plays.Go(func() error {
			r := st.Play(ctx, s, t)
			if faults[i] = r.faults(); faults[i] == nil {
				records[i] = r.Record
			}
			return nil
		})
	}
	_ = plays.Wait()
	return slices.DeleteFunc(records, func(r *Record) bool { return r == nil }), errors.Join(faults...)
}
