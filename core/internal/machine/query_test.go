package machine

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/jobspec"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// After maxJobsQueryFailures failed jobs queries, catch-up proceeds without the stored state. A query for
// many jobs is split into several calls. If an outage fails them all, that must count as one failure.
func TestManyJobsFailOnce(t *testing.T) {
	m := New(Config{
		Instance: "a", Kind: store.KindLease, SupportsJobsQuery: true,
		Rand: rand.New(rand.NewPCG(1, 2)), NewID: store.NewClaimID,
	})
	now := Instant{Wall: int64(400_000*time.Hour + time.Minute), Mono: 1}
	for i := range maxJobsQueryFailures*maxNamesPerRequest + 1 {
		job, _, err := jobspec.Job{
			Name: fmt.Sprint(i), Schedule: jobspec.Every(time.Hour), Handler: func(context.Context, Run) error { return nil }, Timing: jobspec.Timing{Overlap: store.OverlapAllow},
		}.Validate(jobspec.Timing{}, store.Description{Kind: store.KindLease, Memory: store.Memory{Forever: true}})
		if err != nil {
			t.Fatal(err)
		}
		m.add(now, NewJob(job.Name), job)
	}

	for round := range maxJobsQueryFailures {
		now.Mono = now.Mono.Add(time.Minute)
		now.Wall += int64(time.Minute)
		m.recall.sweepNow(now)
		m.Tick(now)
		m.DrainActions()
		m.RecallAnswered(now, store.UnfinishedAnswer{}, nil)

		var queries []*JobsQuery
		for _, a := range m.DrainActions() {
			if a.Kind == DoJobs {
				queries = append(queries, a.Query)
			}
		}
		if want := maxJobsQueryFailures + 1; len(queries) != want {
			t.Fatalf("the query was split into %d calls, want %d", len(queries), want)
		}

		for _, query := range queries {
			m.jobsAnswered(now, query, store.JobsAnswer{}, store.ErrNotApplied)
		}

		claims := 0
		for _, j := range m.jobs {
			claims += len(j.runStates())
		}
		want := 0
		if round == maxJobsQueryFailures-1 {
			want = len(m.jobs)
		}
		if claims != want {
			t.Errorf("after failure %d %d jobs are caught up; want %d", round+1, claims, want)
		}
	}
}

// jobsAnswered handles the response to a DoJobs action from a store without control records.
func (m *Machine) jobsAnswered(now Instant, query *JobsQuery, ans store.JobsAnswer, err error) {
	m.JobsAndRecordsAnswered(now, query, ans, control.Snapshot{}, err)
}

func TestOnlyPossibleRetriesNeedControlRecords(t *testing.T) {
	const newest = 10_000
	for _, test := range []struct {
		name     string
		last     store.Attempt
		storeNow int64
		want     bool
	}{
		{"success", store.Attempt{Slot: newest, Status: store.StatusSuccess}, newest + 1, false},
		{"running", store.Attempt{Slot: newest, Status: store.StatusRunning}, newest + 1, false},
		{"failure", store.Attempt{Slot: newest, Status: store.StatusFailed}, newest + 1, true},
		{"failure of an older slot", store.Attempt{Slot: 0, Status: store.StatusFailed}, newest + 1, false},
		{"the same on a local clock that is ahead", store.Attempt{Slot: 0, Status: store.StatusFailed}, newest / 4, true},
	} {
		q := JobsQuery{newestSlots: map[string]int64{"a": newest}}
		jobs := q.MayRetry(store.JobsAnswer{Now: test.storeNow, Jobs: []store.JobState{{Job: "a", Last: test.last}}})
		if got := len(jobs) > 0; got != test.want {
			t.Errorf("%s: reads the record = %t, want %t", test.name, got, test.want)
		}
	}
}
