package overview_test

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

const day = 24 * time.Hour

func TestSlotIsMissedAfterChange(t *testing.T) {
	wantAlarms(t, "Start is moved past the last run", "03:05 j missed", func(f *fleet) {
		j := f.job("j", "0 * * * *", time.Second)
		f.start(1, j)
		f.watch(70 * time.Minute)

		j.Start = time.Now().Add(time.Hour)
		f.deploy(j)
		f.stopAll()
		f.watch(2 * time.Hour)
	})

	wantAlarms(t, "a run of the old schedule is taken over", "01:05 j missed", func(f *fleet) {
		f.start(1, f.job("j", "10 * * * *", 5*time.Minute))
		f.watch(8 * time.Minute)
		f.start(1, f.job("j", "0 * * * *", 5*time.Minute))
		time.Sleep(100 * time.Second)

		f.instances[0].stop()
		f.watch(20 * time.Minute)
		f.stopAll()
		f.watch(time.Hour)
	})
}

func TestPausedSlotDoesNotMakeJobInactive(t *testing.T) {
	wantAlarms(t, "weekly", "01:05 j missed, 01:10 j well", func(f *fleet) {
		j := f.job("j", "0 1 * * SAT", time.Second)
		f.start(1, j)
		f.watch(70 * time.Minute)
		f.stopAll()

		time.Sleep(7*day - 70*time.Minute)
		f.start(1, j)
		f.must(f.instances[0].PauseAll(f.Context(), 2*time.Hour, core.By{Who: "kim", Why: "maintenance"}))
		f.watch(10 * time.Minute)
		f.stopAll()

		time.Sleep(7 * day)
		f.watch(time.Hour)

		// The job counts as removed a week after the missed slot.
		time.Sleep(7*day - time.Hour)
		f.check()
		time.Sleep(time.Hour)
		f.check()
	})
}

func TestRemovedJobBecomesInactive(t *testing.T) {
	// remove runs a daily job once, and removes it without forgetting it.
	remove := func(f *fleet) {
		f.options.IdlePoll = time.Hour
		f.start(1, f.job("kept", "30 * * * *", time.Second), f.job("old", "0 1 * * *", time.Second))
		time.Sleep(2 * time.Hour)
		f.must(f.instances[0].Remove("old"))
	}
	wantInactive := func(f *fleet) {
		report, err := overview.Check(f.Context(), f.store, overview.CheckOptions{})
		f.must(err)
		if report.Inactive != 1 {
			f.Errorf("Inactive = %d, want 1", report.Inactive)
		}
	}

	wantAlarms(t, "frequent pauses are merged", "", func(f *fleet) {
		remove(f)
		for range 9 * 6 {
			f.must(f.instances[0].PauseAll(f.Context(), 2*time.Minute, core.By{Who: "kim", Why: "deploy"}))
			time.Sleep(day / 6)
		}
		wantInactive(f)
	})

	wantAlarms(t, "the slots could still wait for capacity", "", func(f *fleet) {
		f.options.MaxRuns = 4
		f.options.Timing.CatchUp = 14 * day
		remove(f)
		time.Sleep(9*day + 32*time.Minute) // just after a run of the other job
		wantInactive(f)
	})
}

func TestForgottenJobReturns(t *testing.T) {
	// comeBack runs j for an hour, removes and forgets it, and adds it again after the given time.
	comeBack := func(f *fleet, j core.Job, after time.Duration) {
		f.start(1, j)
		time.Sleep(time.Hour)
		f.must(f.instances[0].Remove(j.Name))
		f.must(f.instances[0].Forget(f.Context(), j.Name))

		time.Sleep(after)
		f.must(f.instances[0].Add(j))
	}

	wantAlarms(t, "only later slots are missed", "03:35 j missed", func(f *fleet) {
		comeBack(f, f.job("j", "30 * * * *", time.Second), 2*time.Hour)
		f.watch(20 * time.Minute)
		f.stopAll()
		f.watch(20 * time.Minute)
	})

	wantAlarms(t, "after more slots than a check examines", "01:15 j missed", func(f *fleet) {
		j := f.job("j", "*/2 * * * *", time.Second)
		j.Timing.CatchUp = time.Second
		comeBack(f, j, 4*day+8*time.Minute)
		f.watch(time.Minute)
		f.stopAll()
		f.watch(10 * time.Minute)
	})

	// The instance stops during the jitter of the catch-up, which is almost certainly longer than 1 ms.
	wantAlarms(t, "a slot that it does not catch up is missed", "03:16 j missed", func(f *fleet) {
		j := f.job("j", "30 0,2 * * *", time.Second)
		j.Timing = core.Timing{CatchUp: time.Hour, Jitter: 9 * time.Minute, MaxLate: 10 * time.Minute}
		comeBack(f, j, 2*time.Hour)
		time.Sleep(time.Millisecond)
		f.stopAll()
		f.watch(time.Hour)
	})

	wantAlarms(t, "a longer CatchUp still runs the slot", "", func(f *fleet) {
		j := f.job("j", "30 * * * *", time.Second)
		comeBack(f, j, 2*time.Hour)
		f.watch(time.Minute)

		j.Timing.CatchUp = time.Hour
		f.deploy(j)
		attempts, err := f.instances[0].History(f.Context(), "j", 1)
		f.must(err)
		if got := store.Time(attempts[0].Slot).Format("15:04"); got != "02:30" {
			f.Errorf("the newest run is for %s, want 02:30", got)
		}
	})

	wantAlarms(t, "the slot of a one-off job is missed", "03:01 j missed", func(f *fleet) {
		comeBack(f, f.job("j", "at 2000-01-01T02:00:00Z", time.Second), 2*time.Hour)
		f.watch(10 * time.Minute)
	})
}
