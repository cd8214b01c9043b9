package operatortest

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// changedScheduleIsCaughtUp deploys a new schedule, whose first slot passes while no instance runs. The
// next instance must catch that slot up.
func changedScheduleIsCaughtUp(f *fixture) {
	old := f.start("old", core.Job{Name: report, Schedule: schedule{"weekly", []int64{f.passSlot()}}})
	await.Until(f, "a run of the old schedule", func() bool { return len(eventsOf[core.Succeeded](f)) > 0 })
	old.stop()

	f.passSlot()
	f.start("new", core.Job{Name: report, Schedule: nightly()}).stop()
	if got := f.list(report)[0].ScheduleText(); got != "nightly" {
		f.Errorf("tools show the schedule %q, want nightly", got)
	}

	// A slot that is younger than MaxLate would be caught up even without the job's definition.
	slot := f.passSlot()
	f.awaitTime(slot + 1000)
	f.start("a", core.Job{Name: report, Schedule: nightly(slot), Timing: core.Timing{MaxLate: time.Second}})
	f.trigger("check")                                        // a manual run starts only after any catch-up
	f.wantRuns("catch-up #1", "catch-up #1", "kim: check #1") // the old schedule, the new one, the manual run
}

func forgetHidesRemovedJobs(f *fixture) {
	var jobs []core.Job
	var names []string
	for i := range 120 { // more than one batch of writes
		names = append(names, fmt.Sprint("invoices/", i))
		jobs = append(jobs, core.Job{Name: names[i], Schedule: nightly()})
	}
	jobs[0].Schedule = nightly(f.passSlot())

	old := f.start("old", jobs...)
	await.Until(f, "a run", func() bool { return len(eventsOf[core.Succeeded](f)) > 0 })
	old.stop()

	f.passSlot()
	a := f.start("a", core.Job{Name: report, Schedule: nightly()})
	if n := len(f.list()); n != len(jobs)+1 {
		f.Fatalf("%d jobs are listed, want %d", n, len(jobs)+1)
	}

	await.Success(f, "the job is forgotten", func() error { return a.Forget(f.ctx, names[0]) })
	f.check(nil, f.op.Forget(f.ctx, names[1:]...))
	if listed := f.list(); len(listed) != 1 || listed[0].Job != report {
		f.Fatalf("%d jobs are listed, want only %s", len(listed), report)
	}

	f.add(a, jobs[1])
	f.poll("the job to be listed again", func() bool { return len(f.list()) == 2 })
}

// longJitterIsNotMissed checks that tools use the registered MaxLate: a slot without a run is not yet
// missed after 30 minutes, but is after 3 hours.
func longJitterIsNotMissed(f *fixture) {
	f.start("a", core.Job{Name: report, Schedule: nightly(), Timing: core.Timing{Jitter: time.Hour, MaxLate: 2 * time.Hour}})
	s := nightly(f.passSlot())
	f.wantHoles(s, 30*time.Minute)
	f.wantHoles(s, 3*time.Hour, overview.HoleMissed)
}

// overlapInHandOverIsNotMissed lets a slot pass during the first attempt of a run. Tools must attribute
// the slot to that overlap, although the run's last attempt started later.
func overlapInHandOverIsNotMissed(f *fixture) {
	first := f.passSlot()
	a := f.start("a", core.Job{Name: report, Schedule: nightly(first), Handler: untilCancelled})
	f.awaitSlot(first)
	s := nightly(first, f.passSlot())
	a.stop()

	f.start("b", core.Job{Name: report, Schedule: s})
	f.trigger("check")
	f.wantRuns("catch-up #1", "takeover #2", "kim: check #1")
	f.wantHoles(s, time.Hour, overview.Overlap)
}
