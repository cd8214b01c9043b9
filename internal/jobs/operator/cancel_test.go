package operator_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

func TestCancel(t *testing.T) {
	finish := func(outcome store.Outcome, text string) func(*fixture, store.UnfinishedRun) {
		return func(f *fixture, run store.UnfinishedRun) {
			f.check(f.store.Finish(f.ctx, store.FinishRequest{Job: run.Job, Slot: run.Slot, Token: run.Token, Outcome: outcome, Error: text}))
		}
	}

	for name, c := range map[string]struct {
		lease                   time.Duration
		unregistered, fourVerbs bool
		instance                func(*fixture, store.UnfinishedRun) // acts after 2.9 s, which the poll at 3 s notices
		want                    operator.CancelResult
		took                    time.Duration
		held                    bool // the run is still unfinished afterwards
	}{
		"acknowledged": {
			instance: func(f *fixture, _ store.UnfinishedRun) {
				f.edit(func(n *control.Namespace) { n.Cancellations[0].AcknowledgedBy = "web-1" })
			},
			want: operator.CancelResult{Stopped: true, AcknowledgedBy: "web-1"}, took: 3 * time.Second, held: true,
		},
		"finished before the acknowledgement": {
			instance: finish(store.OutcomeInterrupted, "stopped by kim: moving"),
			want:     operator.CancelResult{Stopped: true, AcknowledgedBy: "web-1"}, took: 3 * time.Second,
		},
		"ended by itself": {instance: finish(store.OutcomeSuccess, ""), want: operator.CancelResult{EndedByItself: true}, took: 3 * time.Second},
		"released": {
			instance: finish(store.OutcomeReleased, ""),
			want:     operator.CancelResult{Stopped: true, Fallback: operator.NoLease}, took: 3 * time.Second,
		},
		"lease expires": {lease: 4900 * time.Millisecond, want: operator.CancelResult{Stopped: true, Fallback: operator.NoLease}, took: 5 * time.Second},
		"no response":   {want: operator.CancelResult{Stopped: true, Fallback: operator.NoAcknowledgement}, took: 20 * time.Second},
		"no definition": {unregistered: true, want: operator.CancelResult{Stopped: true, Fallback: operator.NoDefinition}},
		"four verbs":    {fourVerbs: true, want: operator.CancelResult{Stopped: true, Fallback: operator.NoRecords}},
	} {
		withFixture(t, func(f *fixture) {
			if !c.unregistered {
				f.register("a")
			}
			if c.fourVerbs {
				f.op.Store = struct{ store.Store }{f.store} // without the optional verbs
			}

			run := f.start("a", c.lease)
			start := time.Now()
			if c.instance != nil {
				time.AfterFunc(2900*time.Millisecond, func() { c.instance(f, run) })
			}

			got, _ := f.op.Cancel(f.ctx, run)
			got.Run = store.UnfinishedRun{}
			if got != c.want || time.Since(start) != c.took {
				f.Errorf("%s: Cancel = %+v after %v, want %+v after %v", name, got, time.Since(start), c.want, c.took)
			}

			state := f.inventory().States["a"]
			if state.Unfinished != c.held {
				f.Errorf("%s: Unfinished = %t, want %t", name, state.Unfinished, c.held)
			}
			if want := "stopped by kim: moving"; c.want.Fallback != "" && state.Last.Error != want {
				f.Errorf("%s: Last.Error = %q, want %q", name, state.Last.Error, want)
			}
		})
	}
}

func TestCancelInterruptedIsUnknown(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.register("a")
		ctx, cancel := context.WithTimeout(f.ctx, time.Second)
		defer cancel()

		_, err := f.op.Cancel(ctx, f.start("a", time.Minute))
		if !errors.Is(err, operator.ErrUnacknowledged) || !store.IsUnknown(err) {
			f.Errorf("Cancel = %v, want ErrUnacknowledged with an unknown outcome", err)
		}
		if got := f.namespace().Cancellations; len(got) != 1 {
			f.Errorf("Cancellations = %+v, want one", got)
		}
	})
}

// Cancellations that do not fit use the fallback, and those of ended runs free their space.
func TestCancelManyRuns(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.op.Why = strings.Repeat("w", 500)
		f.op.AckTimeout = time.Second
		var runs []store.UnfinishedRun
		for i := range 61 {
			f.register(fmt.Sprint(i))
			runs = append(runs, f.start(fmt.Sprint(i), time.Minute))
		}

		results := f.op.CancelRuns(f.ctx, runs[:60])
		if first := results[0]; first.Fallback != operator.NoAcknowledgement {
			f.Errorf("first result = %+v, want the fallback NoAcknowledgement", first)
		}
		if last := results[59]; last.Fallback != operator.NoSpace || !last.Stopped {
			f.Errorf("last result = %+v, want a stop by the fallback NoSpace", last)
		}

		f.check(f.op.Cancel(f.ctx, runs[60]))
		if got := f.namespace().Cancellations; len(got) != 1 || got[0].Job != "60" {
			f.Errorf("%d cancellations remain, want only the last", len(got))
		}
	})
}

// A run whose cancellation is already stored waits for its holder, even if the record is full.
func TestCancelKeepsStoredCancellationInFullRecord(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.op.Why = strings.Repeat("w", 500)
		f.op.AckTimeout = time.Second
		var runs []store.UnfinishedRun
		for i := range 61 {
			f.register(fmt.Sprint(i))
			runs = append(runs, f.start(fmt.Sprint(i), time.Minute))
		}
		stored := control.Cancellation{Job: runs[60].Job, Slot: runs[60].Slot, At: time.Now().UnixMilli()}
		f.edit(func(n *control.Namespace) { n.AddCancellation(stored) })

		results := f.op.CancelRuns(f.ctx, runs)
		if got := results[59].Fallback; got != operator.NoSpace {
			f.Errorf("Fallback of a run without a cancellation = %q, want NoSpace", got)
		}
		if got := results[60].Fallback; got != operator.NoAcknowledgement {
			f.Errorf("Fallback of the run with a cancellation = %q, want NoAcknowledgement", got)
		}
	})
}

// finishCounter counts the calls of Finish that are in flight.
type finishCounter struct {
	mu        sync.Mutex
	inFlight  map[string]int // by job; only counts above 0
	maxJobs   int            // the most jobs with a call in flight
	maxPerJob int            // the most calls in flight for one job
}

func (c *finishCounter) add(job string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.inFlight[job] += n
	c.maxPerJob = max(c.maxPerJob, c.inFlight[job])
	if c.inFlight[job] == 0 {
		delete(c.inFlight, job)
	}
	c.maxJobs = max(c.maxJobs, len(c.inFlight))
}

// countFinishes delays each of the operator's calls of Finish, and counts those in flight.
func (f *fixture) countFinishes() *finishCounter {
	counter := &finishCounter{inFlight: map[string]int{}}
	f.op.Store = &wrap.Store{To: f.store, By: func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
		if req, ok := request.(store.FinishRequest); ok {
			counter.add(req.Job, 1)
			defer counter.add(req.Job, -1)
			time.Sleep(time.Millisecond)
		}
		return call(ctx)
	}}
	return counter
}

func TestRunsOfDifferentJobsEndConcurrently(t *testing.T) {
	const jobs = 10
	for name, c := range map[string]struct {
		end        func(operator.Operator, context.Context, []store.UnfinishedRun) []operator.CancelResult
		registered bool
	}{
		"close":                     {end: operator.Operator.CloseRuns},
		"cancel without definition": {end: operator.Operator.CancelRuns},
		"cancel without response":   {end: operator.Operator.CancelRuns, registered: true},
	} {
		withFixture(t, func(f *fixture) {
			// Each job has two overlapping runs.
			for i := range jobs {
				job := fmt.Sprint(i)
				if c.registered {
					f.register(job)
				}
				for range 2 {
					state := store.JobState{Overlap: store.OverlapAllow}
					f.check(f.store.Claim(f.ctx, operator.ManualClaim(state, job, time.Now().UnixMilli(), 0, "web-1")))
					time.Sleep(time.Millisecond)
				}
			}
			runs, err := operator.Unfinished(f.ctx, f.store)
			f.check(nil, err)
			if len(runs) != 2*jobs {
				f.Fatalf("%s: %d unfinished runs, want %d", name, len(runs), 2*jobs)
			}

			counter := f.countFinishes()
			for i, res := range c.end(f.op, f.ctx, runs) {
				if res.Run.Job != runs[i].Job || res.Run.Slot != runs[i].Slot {
					f.Errorf("%s: result %d is for %+v, want %+v", name, i, res.Run, runs[i])
				}
				if !res.Stopped {
					f.Errorf("%s: result %d = %+v, want Stopped", name, i, res)
				}
			}
			if counter.maxJobs != jobs {
				f.Errorf("%s: at most %d jobs had a call in flight, want %d", name, counter.maxJobs, jobs)
			}
			if counter.maxPerJob != 1 {
				f.Errorf("%s: one job had %d calls in flight, want 1", name, counter.maxPerJob)
			}
		})
	}
}
