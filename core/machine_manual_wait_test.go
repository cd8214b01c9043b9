package core

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// The driver can handle several inputs before it calls tick. A response may therefore end an outage
// after RunNow has brought a sweep forward, and before that sweep is sent.
func TestSweepOfRunNowUsesUpNoTry(t *testing.T) {
	m := newMachine(machineConfig{instance: "a", kind: store.KindLease, rand: rand.New(rand.NewPCG(1, 2)), newID: store.NewClaimID})
	job := Job{Name: "job", Schedule: Manual, Handler: func(context.Context, Run) error { return nil }}
	spec, _, err := job.validate(Timing{}, store.Description{Kind: store.KindLease, Memory: store.Memory{Forever: true}})
	if err != nil {
		t.Fatal(err)
	}

	now := instant{wall: int64(400_000 * time.Hour), mono: 1}
	m.add(now, newJob(job.Name), spec)
	m.tick(now)

	m.recallAnswered(now, store.UnfinishedAnswer{}, store.ErrNotApplied)
	m.runNow(now, &runNowCall{job: job.Name})
	m.recordStoreResult(now, "control", now, 0, nil)
	m.tick(now)

	if got := m.recall.sweeps; got != 2 {
		t.Fatalf("sent %d sweeps, want 2", got)
	}
	if got := m.recall.triesInDoubt; got != triesAfterOutage {
		t.Errorf("triesInDoubt = %d, want %d", got, triesAfterOutage)
	}
}
