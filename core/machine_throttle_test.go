package core

import (
	"strconv"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A throttled instance reports the slots that it never claimed as superseded, does not check whether they
// are owed, and counts them as lost, so that earlier wins do not make its fleet appear small.
func TestSlotsLeftToOthers(t *testing.T) {
	const jobs = 100
	m, now := benchMachine(t, 0)
	for i := range jobs {
		job := Job{Name: strconv.Itoa(i), Schedule: Every(time.Second), Handler: nop, Timing: Timing{Jitter: Disabled, CatchUp: Disabled}}
		spec, _, err := job.validate(Timing{}, leaseStore)
		if err != nil {
			t.Fatal(err)
		}
		m.add(now, newJob(job.Name), spec)
		m.screen.Record(i%4 == 0, jobs)
	}
	m.tick(now)
	m.recallAnswered(now, store.UnfinishedAnswer{}, nil)
	m.throttle.readAt = never

	m.tick(now.plus(time.Second))
	m.tick(now.plus(2 * time.Second))

	for name, j := range m.jobs {
		if skipped, _ := j.ensureExtra().skipped.(Skipped); skipped.Reason != SkipSuperseded {
			t.Fatalf("job %s was skipped as %q; want %q", name, skipped.Reason, SkipSuperseded)
		}
		if j.needsCatchUp {
			t.Fatalf("job %s awaits a check of its superseded slot", name)
		}
	}
	if !m.screen.IsCrowded() {
		t.Errorf("the instance assumes a fleet of %d; want it to be crowded", m.screen.FleetSize())
	}
}
