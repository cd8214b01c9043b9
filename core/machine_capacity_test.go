package core

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// A backlog costs polls in proportion to its size, and leaves no capacity unused.
func TestBacklogUnderMaxRuns(t *testing.T) {
	const maxRuns, handlerTime = 10, 100 * time.Millisecond
	const jobs = 3 * maxPollingClaims

	few, _ := runBacklog(t, jobs, maxRuns, handlerTime)
	many, took := runBacklog(t, 4*jobs, maxRuns, handlerTime)
	t.Logf("%d and %d polls; the larger backlog took %v", few, many, took)
	if many > 6*few {
		t.Errorf("four times the jobs took %.1f times the polls, want at most 6", float64(many)/float64(few))
	}

	// The last claims take a few seconds, because so few of them poll.
	if limit := 4*jobs/maxRuns*handlerTime + 5*time.Second; took > limit {
		t.Errorf("the last handler returned after %v, want at most %v", took, limit)
	}
}

// The polls of maxPollingClaims claims must not limit how many runs start per second.
func TestBacklogOfShortRuns(t *testing.T) {
	const jobs = 20 * maxPollingClaims
	if _, took := runBacklog(t, jobs, 500, 50*time.Millisecond); took > 4*time.Second {
		t.Errorf("2 s of work took %v, want at most 4 s", took)
	}
}

// runBacklog runs jobs that are due together on a machine whose store responds immediately. It returns
// how often their claims found no capacity, and how long after the slot the last handler returned.
func runBacklog(t *testing.T, jobs, maxRuns int, handlerTime time.Duration) (polls int, took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(machineConfig{
			instance: "A", kind: store.KindLease, supportsJobsQuery: true, maxRuns: maxRuns, minScreenedJobs: jobs + 1,
			rand: rand.New(rand.NewPCG(1, 2)), newID: store.NewClaimID,
		})
		st := model.New(model.Options{})
		start := time.Now()
		slot := start.Add(time.Minute)
		var now instant
		readClock := func() { now = instant{wall: time.Now().UnixNano(), mono: instant{mono: 1}.mono.Add(time.Since(start))} }

		readClock()
		for i := range jobs {
			job := Job{Name: fmt.Sprint("job", i), Schedule: At(slot), Handler: nop, Timing: Timing{Jitter: Disabled}}
			spec, _, err := job.validate(Timing{}, leaseStore)
			if err != nil {
				t.Fatal(err)
			}
			m.add(now, newJob(spec.Name), spec)
		}

		type handler struct {
			attempt *attempt
			end     time.Time
		}
		var running []handler
		perform := func(a action) {
			switch a.kind {
			case doClaim:
				polls += a.claim.tries
				ans, err := st.Claim(t.Context(), m.claimRequest(a.claim))
				m.claimAnswered(now, a.claim, ans, err)
			case doFinish:
				ans, err := st.Finish(t.Context(), m.finishRequest(a.attempt))
				m.finishAnswered(now, a.attempt, ans, err)
			case doRecall:
				ans, err := st.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: a.names})
				m.recallAnswered(now, ans, err)
			case doJobs:
				ans, err := st.Jobs(t.Context(), store.JobsRequest{Jobs: a.query.names()})
				m.jobsAnswered(now, a.query, ans, err)
			case doHistory:
				ans, err := st.History(t.Context(), a.history.request)
				m.historyAnswered(now, a.history, ans, err)
			case doStart:
				running = append(running, handler{a.attempt, time.Now().Add(handlerTime)})
			}
		}

		for returned := 0; returned < jobs; {
			if time.Since(slot) > time.Hour {
				t.Fatalf("%d of %d jobs ran within an hour", returned, jobs)
			}

			wait := m.nextTimeout(now)
			if len(running) > 0 {
				wait = min(wait, time.Until(running[0].end))
			}
			time.Sleep(wait)
			readClock()

			for len(running) > 0 && !running[0].end.After(time.Now()) {
				m.handlerReturned(now, running[0].attempt, nil)
				running = running[1:]
				returned++
			}
			m.tick(now)
			for len(m.out) > 0 {
				for _, a := range append([]action(nil), m.drainActions()...) {
					perform(a)
				}
			}
		}

		took = time.Since(slot)
		if len(m.waitingClaims) != 0 {
			t.Errorf("%d claims still count as waiting, want none", len(m.waitingClaims))
		}
	})
	return polls, took
}

// Retries yield to other waiting claims, so those must keep polling however many retries wait.
func TestWaitingRetriesDoNotBlockOtherClaims(t *testing.T) {
	const failing, healthy = maxPollingClaims + 200, 5
	synctest.Test(t, func(t *testing.T) {
		s, err := New(model.New(model.Options{}), Options{MaxRuns: 1, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		add := func(name string, at time.Time, timing Timing, handler Handler) {
			if err := s.Add(Job{Name: name, Schedule: At(at), Timing: timing, Handler: handler}); err != nil {
				t.Fatal(err)
			}
		}

		// The first retry occupies the instance until all other claims wait.
		first := time.Now().Add(time.Second)
		second := first.Add(110 * time.Second)
		freed := second.Add(5 * time.Second)
		for i := range failing {
			add(fmt.Sprint("failing", i), first, Timing{RetryFor: time.Hour}, func(_ context.Context, run Run) error {
				if run.Retry == 0 {
					return errors.New("try again")
				}
				time.Sleep(time.Until(freed))
				return nil
			})
		}

		var ran atomic.Int32
		for i := range healthy {
			add(fmt.Sprint("healthy", i), second, Timing{}, func(context.Context, Run) error {
				ran.Add(1)
				return nil
			})
		}

		ctx, stop := context.WithDeadline(t.Context(), freed.Add(5*time.Second))
		defer stop()
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
		if n := ran.Load(); n != healthy {
			t.Errorf("%d of %d waiting jobs ran within 5 s of free capacity", n, healthy)
		}
	})
}
