package machine

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/jobspec"
	"github.com/anarchon-go/anarchon/core/store"
)

// The driver can handle several inputs before it calls Tick. A response may therefore end an outage
// after RunNow has brought a sweep forward, and before that sweep is sent.
func TestSweepOfRunNowUsesUpNoTry(t *testing.T) {
	m := New(Config{Instance: "a", Kind: store.KindLease, Rand: rand.New(rand.NewPCG(1, 2)), NewID: store.NewClaimID})
	job := jobspec.Job{Name: "job", Schedule: jobspec.Manual, Handler: func(context.Context, Run) error { return nil }}
	spec, _, err := job.Validate(jobspec.Timing{}, store.Description{Kind: store.KindLease, Memory: store.Memory{Forever: true}})
	if err != nil {
		t.Fatal(err)
	}

	now := Instant{Wall: int64(400_000 * time.Hour), Mono: 1}
	m.add(now, NewJob(job.Name), spec)
	m.Tick(now)

	m.RecallAnswered(now, store.UnfinishedAnswer{}, store.ErrNotApplied)
	m.RunNow(now, &RunNowCall{Job: job.Name})
	m.recordStoreResult(now, "control", now, 0, nil)
	m.Tick(now)

	if got := m.recall.sweeps; got != 2 {
		t.Fatalf("sent %d sweeps, want 2", got)
	}
	if got := m.recall.triesInDoubt; got != triesAfterOutage {
		t.Errorf("triesInDoubt = %d, want %d", got, triesAfterOutage)
	}
}
