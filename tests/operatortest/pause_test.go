package operatortest

import (
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

func frequent(name string) core.Job {
	return core.Job{Name: name, Schedule: core.Every(2 * time.Second)}
}

// pauseAllCoversEveryJob checks the jobs that a pause of each known job would miss: a job that has
// never run, jobs that are added later, and a job whose own pause ends.
func pauseAllCoversEveryJob(f *fixture) {
	f.start("old", core.Job{Name: "never-ran", Schedule: schedule{name: "every 2s"}}).stop()
	f.check(f.op.Pause(f.ctx, "own-pause", time.Hour))
	a := f.start("a", frequent("own-pause"))

	f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{}))
	f.check(f.op.Pause(f.ctx, "own-pause", time.Millisecond))
	f.add(a, frequent("added"))
	f.start("b", frequent("never-ran"), frequent("deployed"))

	jobs := []string{"never-ran", "own-pause", "added", "deployed"}
	from := f.passSlot()
	for _, job := range jobs {
		f.awaitSkip(job, core.SkipPaused, from)
	}
	f.wantRuns() // none

	f.check(f.op.ResumeAll(f.ctx))
	for _, job := range jobs {
		f.awaitRun("a run of "+job+" after the pause", func(r core.Run) bool { return r.Job == job })
	}
}

func pauseAllIsExtended(f *fixture) {
	f.start("old", core.Job{Name: report, Schedule: nightly()}).stop()
	short, err := f.op.PauseAll(f.ctx, 5*time.Second, operator.PauseAllOptions{NoWait: true})
	f.check(nil, err)
	f.check(f.op.PauseAll(f.ctx, 2*time.Hour, operator.PauseAllOptions{NoWait: true}))

	f.start("a", frequent(report), frequent("deployed"))
	for _, job := range f.list(report, "deployed") {
		f.awaitSkip(job.Job, core.SkipPaused, short.Pause.Until)
		want := short.Pause.From + (2 * time.Hour).Milliseconds()
		if until := job.ActivePause().Until; until < want {
			f.Errorf("%s is paused until %d, want at least %d", job.Job, until, want)
		}
	}
	f.wantRuns() // none
}

func earlierJobPauseIsKept(f *fixture) {
	checkEarlierPause(f,
		func() { f.check(f.op.Pause(f.ctx, report, 0)) },
		func() { f.check(f.op.Resume(f.ctx, report)) })
}

func earlierNamespacePauseIsKept(f *fixture) {
	checkEarlierPause(f,
		func() { f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{NoWait: true, NoMarks: true})) },
		func() { f.check(f.op.ResumeAll(f.ctx)) })
}

// checkEarlierPause checks that a paused slot stays skipped after a second pause has replaced the
// first.
func checkEarlierPause(f *fixture, pause, resume func()) {
	f.start("old", core.Job{Name: report, Schedule: nightly()}).stop()
	pause()
	slot := f.passSlot()
	resume()
	pause()
	f.passSlot()
	resume()

	f.start("a", core.Job{Name: report, Schedule: nightly(slot)})
	f.trigger("check") // a catch-up of the slot would precede this manual run
	f.wantRuns("kim: check #1")
	f.wantHoles(nightly(slot), time.Hour, overview.Paused)
}

// unknownJobIsRefused checks the scheduler's methods. The tests of the command check its
// suggestions and patterns.
func unknownJobIsRefused(f *fixture) {
	a := f.start("a", core.Job{Name: report, Schedule: nightly()})
	by := core.By{Who: "kim"}
	for name, call := range map[string]func() error{
		"Pause":  func() error { return a.Pause(f.ctx, "reprot", 0, by) },
		"Resume": func() error { return a.Resume(f.ctx, "reprot", by) },
	} {
		var err error
		f.poll("the store to respond", func() bool {
			err = call()
			return err == nil || errors.Is(err, core.ErrUnknownJob)
		})
		if err == nil {
			f.Errorf("%s of a mistyped job succeeded, want ErrUnknownJob", name)
		}
	}
	if jobs := f.list(); len(jobs) != 1 {
		f.Errorf("jobs = %+v, want only %s", jobs, report)
	}

	// A job can still be paused on purpose before it is deployed.
	f.check(f.op.Pause(f.ctx, "planned", 0))
	f.add(a, frequent("planned"))
	f.awaitSkip("planned", core.SkipPaused, 0)
	await.Success(f, "the job is resumed", func() error { return a.Resume(f.ctx, "planned", by) })
	f.awaitRun("a run after the pause", func(r core.Run) bool { return r.Job == "planned" })
}
