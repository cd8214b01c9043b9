package machine

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/jobspec"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// A backlog costs polls in proportion to its size, and leaves no capacity unused.
func TestBacklogUnderMaxRuns(t *testing.T) {
	const maxRuns, handlerTime = 10, 100 * time.Millisecond
	const jobs = 3 * MaxPollingClaims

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

// The polls of MaxPollingClaims claims must not limit how many runs start per second.
func TestBacklogOfShortRuns(t *testing.T) {
	const jobs = 20 * MaxPollingClaims
	if _, took := runBacklog(t, jobs, 500, 50*time.Millisecond); took > 4*time.Second {
		t.Errorf("2 s of work took %v, want at most 4 s", took)
	}
}

// runBacklog runs jobs that are due together on a machine whose store responds immediately. It returns
// how often their claims found no capacity, and how long after the slot the last handler returned.
func runBacklog(t *testing.T, jobs, maxRuns int, handlerTime time.Duration) (polls int, took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		m := New(Config{
			Instance: "A", Kind: store.KindLease, SupportsJobsQuery: true, MaxRuns: maxRuns, minScreenedJobs: jobs + 1,
			Rand: rand.New(rand.NewPCG(1, 2)), NewID: store.NewClaimID,
		})
		st := model.New(model.Options{})
		start := time.Now()
		slot := start.Add(time.Minute)
		var now Instant
		readClock := func() { now = Instant{Wall: time.Now().UnixNano(), Mono: Instant{Mono: 1}.Mono.Add(time.Since(start))} }

		readClock()
		for i := range jobs {
			job := jobspec.Job{Name: fmt.Sprint("job", i), Schedule: jobspec.At(slot), Handler: nop, Timing: jobspec.Timing{Jitter: jobspec.Disabled}}
			spec, _, err := job.Validate(jobspec.Timing{}, leaseStore)
			if err != nil {
				t.Fatal(err)
			}
			m.add(now, NewJob(spec.Name), spec)
		}

		type handler struct {
			attempt *Attempt
			end     time.Time
		}
		var running []handler
		perform := func(a Action) {
			switch a.Kind {
			case DoClaim:
				polls += a.Claim.tries
				ans, err := st.Claim(t.Context(), m.ClaimRequest(a.Claim))
				m.ClaimAnswered(now, a.Claim, ans, err)
			case DoFinish:
				ans, err := st.Finish(t.Context(), m.FinishRequest(a.Attempt))
				m.FinishAnswered(now, a.Attempt, ans, err)
			case DoRecall:
				ans, err := st.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: a.Names})
				m.RecallAnswered(now, ans, err)
			case DoJobs:
				ans, err := st.Jobs(t.Context(), store.JobsRequest{Jobs: a.Query.Names()})
				m.jobsAnswered(now, a.Query, ans, err)
			case DoHistory:
				ans, err := st.History(t.Context(), a.History.Request)
				m.HistoryAnswered(now, a.History, ans, err)
			case DoStart:
				running = append(running, handler{a.Attempt, time.Now().Add(handlerTime)})
			}
		}

		for returned := 0; returned < jobs; {
			if time.Since(slot) > time.Hour {
				t.Fatalf("%d of %d jobs ran within an hour", returned, jobs)
			}

			wait := m.NextTimeout(now)
			if len(running) > 0 {
				wait = min(wait, time.Until(running[0].end))
			}
			time.Sleep(wait)
			readClock()

			for len(running) > 0 && !running[0].end.After(time.Now()) {
				m.HandlerReturned(now, running[0].attempt, nil)
				running = running[1:]
				returned++
			}
			m.Tick(now)
			for len(m.out) > 0 {
				for _, a := range append([]Action(nil), m.DrainActions()...) {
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
