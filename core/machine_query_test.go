package core

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
)

// A query for many jobs is split into several calls. If an outage fails them all, that counts as
// one failure, so no job is evaluated without a response yet.
func TestManyJobsFailOnce(t *testing.T) {
	m := newMachine(machineConfig{
		instance: "a", kind: store.KindLease, supportsJobsQuery: true,
		rand: rand.New(rand.NewPCG(1, 2)), newID: store.NewClaimID,
	})
	now := instant{wall: int64(400_000*time.Hour + time.Minute), mono: 1}
	for i := range maxJobsQueryFailures*maxNamesPerRequest + 1 {
		job, _, err := Job{
			Name: fmt.Sprint(i), Schedule: Every(time.Hour), Handler: func(context.Context, Run) error { return nil }, Timing: Timing{Overlap: OverlapAllow},
		}.validate(Timing{}, store.Description{Kind: store.KindLease, Memory: store.Memory{Forever: true}})
		if err != nil {
			t.Fatal(err)
		}
		m.add(now, newJob(job.Name), job)
	}

	for times := range maxJobsQueryFailures {
		now.mono = now.mono.Add(time.Minute)
		now.wall += int64(time.Minute)
		m.recall.sweepNow(now)
		m.tick(now)
		m.drainActions()
		m.recallAnswered(now, store.UnfinishedAnswer{}, nil)

		var asked []*jobsQuery
		for _, a := range m.drainActions() {
			if a.kind == doJobs {
				asked = append(asked, a.query)
			}
		}
		if len(asked) != maxJobsQueryFailures+1 {
			t.Fatalf("the query was split into %d calls", len(asked))
		}

		for _, l := range asked {
			m.jobsAnswered(now, l, store.JobsAnswer{}, store.ErrNotApplied)
		}

		judged := 0
		for _, j := range m.jobs {
			judged += len(j.runStates())
		}
		want := 0
		if times == maxJobsQueryFailures-1 {
			want = len(m.jobs)
		}
		if judged != want {
			t.Errorf("after failure %d %d jobs are caught up; want %d", times+1, judged, want)
		}
	}
}

// jobsAnswered handles the response to a doJobs action from a store without control records.
func (m *machine) jobsAnswered(now instant, l *jobsQuery, ans store.JobsAnswer, err error) {
	m.jobsAndRecordsAnswered(now, l, ans, control.Snapshot{}, err)
}
