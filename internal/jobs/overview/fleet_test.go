package overview_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	_ "time/tzdata"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// fleet is a set of schedulers on one store, in virtual time that starts at midnight UTC on 2000-01-01.
type fleet struct {
	*testing.T
	store       *model.Store
	reader      store.Store // the store that check reads; nil for store
	options     core.Options
	instances   []*instance // oldest first
	started     int
	unreachable atomic.Bool // for the instances

	checks int
	causes map[string]overview.Cause // as of the last check
	alarms []string                  // every change of a cause, as "15:04 job cause"
}

type instance struct {
	*core.Scheduler
	stop func()
	dead atomic.Bool
}

// job returns a job whose runs take the given time and succeed.
func (f *fleet) job(name, schedule string, takes time.Duration) core.Job {
	s, err := core.ParseSchedule(schedule, time.UTC)
	if err != nil {
		f.Fatal(err)
	}
	return core.Job{Name: name, Schedule: s, Handler: func(ctx context.Context, _ core.Run) error { return work(ctx, takes) }}
}

func work(ctx context.Context, takes time.Duration) error {
	select {
	case <-time.After(takes):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// start starts n instances.
func (f *fleet) start(n int, jobs ...core.Job) {
	for range n {
		f.started++
		options := f.options
		options.Instance = fmt.Sprint("host", f.started)
		options.Logger = slog.New(slog.DiscardHandler)

		in := &instance{}
		connection := &wrap.Store{To: f.store}
		connection.By = func(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
			if in.dead.Load() || f.unreachable.Load() {
				return nil, store.ErrUnavailable
			}
			return call(ctx)
		}

		var err error
		in.Scheduler, err = core.New(connection, options)
		f.must(err)
		f.must(in.Sync("", jobs))

		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan struct{})
		go func() {
			defer close(done)
			_ = in.Run(ctx)
		}()

		in.stop = func() {
			cancel()
			<-done
		}
		f.Cleanup(in.stop)
		f.instances = append(f.instances, in)
	}
}

// stopAll stops every instance gracefully.
func (f *fleet) stopAll() {
	for _, in := range f.instances {
		in.stop()
	}
	f.instances = nil
}

// deploy replaces each instance in turn, with a gap of two minutes.
func (f *fleet) deploy(jobs ...core.Job) {
	for range f.instances {
		f.instances[0].stop()
		f.instances = f.instances[1:]
		f.watch(2 * time.Minute)
		f.start(1, jobs...)
		f.watch(time.Minute)
	}
}

func (f *fleet) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// watch lets time pass, and checks the store once a minute.
func (f *fleet) watch(d time.Duration) {
	for range d / time.Minute {
		synctest.Sleep(time.Minute)
		f.check()
	}
}

// check records the causes that have changed.
func (f *fleet) check() {
	report, err := overview.Check(f.Context(), cmp.Or[store.Store](f.reader, f.store), overview.CheckOptions{})
	f.must(err)
	if report.Jobs == 0 {
		f.Fatal("no job was checked")
	}
	f.checks += report.Jobs

	causes := map[string]overview.Cause{}
	clock := store.Time(report.Now).Format("15:04 ")
	for _, found := range report.Findings {
		causes[found.Job] = found.Cause
		if found.Unchecked || found.Cause != f.causes[found.Job] {
			f.alarms = append(f.alarms, clock+found.Job+" "+string(found.Cause))
		}
	}

	for job := range f.causes {
		if causes[job] == "" {
			f.alarms = append(f.alarms, clock+job+" well")
		}
	}
	f.causes = causes
}

// wantAlarms runs a scenario and compares the changes of causes.
func wantAlarms(t *testing.T, name, want string, scenario func(f *fleet)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			f := &fleet{T: t, store: model.New(model.Options{})}
			time.Sleep(30 * time.Second) // check between the slots
			scenario(f)

			t.Logf("%d checks of a job", f.checks)
			if got := strings.Join(f.alarms, ", "); got != want {
				t.Errorf("got alarms %q, want %q", got, want)
			}
		})
	})
}

func TestHealthyFleetRaisesNoAlarm(t *testing.T) {
	t.Run("defaults", func(t *testing.T) { testHealthyFleets(t, core.Options{}) })
	t.Run("long CatchUp", func(t *testing.T) {
		if testing.Short() {
			t.Skip("-short: repeats every scenario")
		}
		testHealthyFleets(t, core.Options{Timing: core.Timing{CatchUp: 6 * time.Hour}, Grace: 15 * time.Second})
	})
}

// testHealthyFleets runs the scenarios of healthy fleets, whose instances start with the given options.
func testHealthyFleets(t *testing.T, options core.Options) {
	wantNoAlarm := func(name string, scenario func(f *fleet)) {
		wantAlarms(t, name, "", func(f *fleet) {
			f.options = options
			scenario(f)
		})
	}
	kim := core.By{Who: "kim", Why: "maintenance"}
	mixed := func(f *fleet) []core.Job {
		return []core.Job{
			f.job("minutely", "* * * * *", 5*time.Second),
			f.job("busy", "*/5 * * * *", 4*time.Minute),
			f.job("outlasts", "*/10 * * * *", 25*time.Minute),
			f.job("hourly", "0 * * * *", 20*time.Minute),
			f.job("once", "at 2000-01-01T01:01:00Z", time.Minute),
			f.job("manual", core.Manual.String(), 0),
		}
	}

	for _, hosts := range []int{1, 3} {
		wantNoAlarm(fmt.Sprint("rolling deploys of ", hosts), func(f *fleet) {
			f.start(hosts, mixed(f)...)
			for range 3 {
				f.watch(28 * time.Minute)
				f.deploy(mixed(f)...)
			}
		})
	}

	for _, night := range []string{"2000-03-25T23:00:30Z", "2000-10-28T23:00:30Z"} {
		wantNoAlarm("clock change after "+night, func(f *fleet) {
			start, err := time.Parse(time.RFC3339, night)
			f.must(err)
			time.Sleep(time.Until(start))

			const zone = "CRON_TZ=Europe/Berlin "
			f.start(2,
				f.job("nightly", zone+"30 2 * * *", time.Minute),
				f.job("hourly", zone+"15 * * * *", time.Minute),
				f.job("often", zone+"*/20 2 * * *", time.Minute))
			f.watch(4 * time.Hour)
		})
	}

	wantNoAlarm("pauses", func(f *fleet) {
		f.start(2, mixed(f)...)
		for _, length := range []time.Duration{3 * time.Minute, 11 * time.Minute, 70 * time.Minute} {
			f.watch(12 * time.Minute)

			f.must(f.instances[0].PauseAll(f.Context(), 0, kim))
			f.watch(length)
			f.must(f.instances[0].ResumeAll(f.Context(), kim))
			f.watch(7 * time.Minute)

			for _, job := range []string{"minutely", "busy", "hourly"} {
				f.must(f.instances[1].Pause(f.Context(), job, length, kim))
			}
			f.watch(length)
		}
		f.watch(10 * time.Minute)
	})

	wantNoAlarm("deploy during a pause", func(f *fleet) {
		recurring := mixed(f)[:4] // without "once" and "manual"
		f.start(2, recurring...)
		f.watch(62 * time.Minute)
		f.must(f.instances[0].PauseAll(f.Context(), 0, kim))
		f.deploy(recurring...)
		f.watch(20 * time.Minute)
		f.must(f.instances[0].ResumeAll(f.Context(), kim))
		f.check()
		f.watch(10 * time.Minute)
	})

	wantNoAlarm("changed schedule", func(f *fleet) {
		f.start(3, f.job("j", "* * * * *", time.Second))
		for _, schedule := range []string{"0 3 * * *", "*/10 * * * *", "7 * * * *", "every 2m", "0 3 * * *", "every 2m"} {
			f.watch(35 * time.Minute)
			f.deploy(f.job("j", schedule, time.Second))
		}
		f.watch(10 * time.Minute)
	})

	wantNoAlarm("first deploy hours after a slot", func(f *fleet) {
		time.Sleep(5 * time.Hour)
		skipsFirst := f.job("skips first", "30 2 * * *", time.Minute)
		skipsFirst.Timing.NoCatchUpWhenNew = true
		f.options.Timing.Jitter = 3 * time.Minute // so that checks precede the catch-up
		f.options.Timing.MaxLate = 4 * time.Minute
		f.start(2, f.job("nightly", "30 2 * * *", time.Minute), f.job("once", "at 2000-01-01T04:59:30Z", 0), skipsFirst)
		f.watch(30 * time.Minute)
	})

	wantNoAlarm("nightly job moved into the past, and back", func(f *fleet) {
		f.start(2, f.job("j", "30 2 * * *", time.Minute))
		time.Sleep(4 * time.Hour)
		for _, schedule := range []string{"30 3 * * *", "30 2 * * *", "45 4 * * *"} {
			f.deploy(f.job("j", schedule, time.Minute))
			f.watch(20 * time.Minute)
		}
	})

	// queue limits new instances to one run at a time, and returns eight jobs that are due together.
	queue := func(f *fleet) (jobs []core.Job) {
		f.options.MaxRuns = 1
		f.options.Timing.CatchUp = time.Hour
		for i := range 8 {
			jobs = append(jobs, f.job(fmt.Sprint("report", i), "0 * * * *", 10*time.Minute))
		}
		return jobs
	}

	wantNoAlarm("MaxRuns delays a frequent job", func(f *fleet) {
		f.start(1, append(queue(f)[:2], f.job("frequent", "1-59/2 * * * *", time.Second))...)
		f.watch(90 * time.Minute)
	})

	wantNoAlarm("MaxRuns delays a takeover", func(f *fleet) {
		f.start(2, queue(f)...)
		f.watch(62 * time.Minute)
		f.deploy(queue(f)...)
		f.watch(time.Hour)
	})

	// In the next three scenarios, a listing does not show the run that uses the capacity.
	waiting := func(f *fleet) core.Job {
		f.options.MaxRuns = 1
		f.options.Timing.CatchUp = time.Hour
		f.options.Timing.NoCatchUpWhenNew = true
		return f.job("waiting", "10 * * * *", time.Second)
	}

	wantNoAlarm("MaxRuns is reached by a forgotten job", func(f *fleet) {
		f.start(1, waiting(f), f.job("removed", "5 * * * *", 30*time.Minute))
		f.watch(6 * time.Minute)
		f.must(f.instances[0].Remove("removed"))
		f.must(f.instances[0].Forget(f.Context(), "removed"))
		f.watch(35 * time.Minute)
	})

	wantNoAlarm("MaxRuns is reached by an older run", func(f *fleet) {
		j := waiting(f)
		overlaps := f.job("overlaps", "5,6 * * * *", 0)
		overlaps.Timing.Overlap = core.OverlapAllow
		overlaps.Handler = func(ctx context.Context, run core.Run) error {
			// The run of minute 5 takes half an hour, and that of minute 6 no time.
			return work(ctx, time.Duration(6-run.ScheduledAt.Minute())*30*time.Minute)
		}

		f.start(1, j, overlaps)
		f.watch(5 * time.Minute)
		f.start(1, overlaps)
		f.watch(35 * time.Minute)
	})

	wantNoAlarm("MaxRuns is reached by a job that is not yet discovered", func(f *fleet) {
		f.start(1, waiting(f))
		slowListing := func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
			if q, ok := request.(store.JobsRequest); ok && len(q.Jobs) == 0 {
				time.Sleep(2 * time.Second) // delays the next listing by at least half an hour
			}
			return call(ctx)
		}
		f.reader = overview.NewDiscovery(&wrap.Store{To: f.store, By: slowListing}, func() []core.JobStatus { return nil })

		f.watch(2 * time.Minute)
		f.must(f.instances[0].Add(f.job("new", "5 * * * *", 30*time.Minute)))
		f.watch(40 * time.Minute)
	})

	wantNoAlarm("a deploy adds MaxRuns", func(f *fleet) {
		jobs := queue(f)
		f.options.MaxRuns = 0
		f.start(2, jobs...)
		f.watch(50 * time.Minute)
		f.deploy(queue(f)...)
		f.watch(time.Hour)
	})

	wantNoAlarm("jitter", func(f *fleet) {
		f.options.Timing.Jitter = 20 * time.Minute
		f.options.Timing.MaxLate = 21 * time.Minute
		time.Sleep(30 * time.Minute) // a catch-up has a jitter too

		var jobs []core.Job
		for i := range 8 {
			jobs = append(jobs, f.job(fmt.Sprint("report", i), "0 * * * *", time.Minute))
		}
		f.start(1, jobs...)
		f.watch(4 * time.Hour)
	})

	wantNoAlarm("runs that outlast the interval", func(f *fleet) {
		j := f.job("j", "*/15 * * * *", 0)
		takes := 55 * time.Minute
		j.Handler = func(ctx context.Context, _ core.Run) error {
			defer func() { takes += 40 * time.Minute }()
			return work(ctx, takes)
		}
		f.start(1, j)
		f.watch(6 * time.Hour)
	})
}

func TestBrokenFleetRaisesAlarm(t *testing.T) {
	const forever = 1000 * time.Hour
	wantAlarms(t, "store unreachable around a nightly slot", "01:05 backup missed, 01:06 backup well", func(f *fleet) {
		f.start(3, f.job("backup", "0 1 * * *", time.Minute))
		f.watch(59 * time.Minute)
		f.unreachable.Store(true)
		f.watch(6 * time.Minute)
		f.unreachable.Store(false)
		f.watch(5 * time.Minute)
	})

	wantAlarms(t, "store unreachable for longer than CatchUp", "01:05 backup missed, 01:11 backup well", func(f *fleet) {
		backup := f.job("backup", "0 1 * * *", time.Minute)
		backup.Timing.CatchUp = 5 * time.Minute
		f.start(3, backup)
		f.watch(59 * time.Minute)
		f.unreachable.Store(true)
		f.watch(6 * time.Minute)
		f.unreachable.Store(false)
		f.watch(5 * time.Minute)
		f.must(f.instances[0].RunNow(f.Context(), "backup", 0, core.By{Who: "kim"}))
		f.watch(5 * time.Minute)
	})

	wantAlarms(t, "failing, timing out and hung", "00:10 fails failed, 00:12 slow failed, 01:10 hung blocked", func(f *fleet) {
		fails := f.job("fails", "10,20 * * * *", 0)
		slow := f.job("slow", "10,20 * * * *", forever)
		fails.Handler = func(context.Context, core.Run) error { return errors.New("exit status 2") }
		slow.Timeout = 2 * time.Minute
		f.start(3, fails, slow, f.job("hung", "10,20 * * * *", forever))
		f.watch(90 * time.Minute)
	})

	wantAlarms(t, "every instance dead", "00:26 minutely missed, 00:26 running missed, 01:05 hourly missed", func(f *fleet) {
		f.start(2, f.job("minutely", "* * * * *", time.Second), f.job("hourly", "0 * * * *", time.Second), f.job("running", "15 0 * * *", time.Hour))
		f.watch(20 * time.Minute)
		for _, in := range f.instances {
			in.dead.Store(true)
		}
		f.watch(time.Hour)
	})

	// Nothing tells the first long run of a job from a hung one. Later runs have a precedent.
	wantAlarms(t, "first run longer than an hour", "01:15 j blocked, 01:45 j well", func(f *fleet) {
		f.start(1, f.job("j", "15,30 * * * *", 90*time.Minute))
		f.watch(4 * time.Hour)
	})
}

// TestStoppedFleetIsReportedWhateverCatchUp uses the settings of the examples in the manual.
func TestStoppedFleetIsReportedWhateverCatchUp(t *testing.T) {
	withCatchUp := func(j core.Job, catchUp time.Duration) core.Job {
		j.Timing.CatchUp = catchUp
		return j
	}
	helloAndNightly := func(f *fleet) []core.Job {
		f.options.Grace = 15 * time.Second
		return []core.Job{f.job("hello", "every 5s", 0), withCatchUp(f.job("nightly", "30 2 * * *", 0), 6*time.Hour)}
	}
	stopAfter := func(f *fleet, d time.Duration, jobs ...core.Job) {
		f.start(2, jobs...)
		time.Sleep(d)
		f.stopAll()
	}

	wantAlarms(t, "a frequent and a daily job", "00:16 hello missed, 02:36 nightly missed", func(f *fleet) {
		stopAfter(f, 10*time.Minute-13*time.Second, helloAndNightly(f)...)
		f.watch(9 * time.Hour)
	})

	wantAlarms(t, "CatchUp for all jobs", "00:16 hello missed", func(f *fleet) {
		f.options.Timing.CatchUp = 6 * time.Hour
		stopAfter(f, 10*time.Minute-13*time.Second, helloAndNightly(f)[0])
		f.watch(7 * time.Hour)
	})

	backup := func(f *fleet) core.Job { // due at 00:30 UTC
		return withCatchUp(f.job("backup", "CRON_TZ=Europe/Athens 30 2 * * *", time.Minute), 8*time.Hour)
	}
	wantAlarms(t, "backup, in time to catch it up", "00:36 backup missed, 07:11 backup well", func(f *fleet) {
		stopAfter(f, 10*time.Minute, backup(f))
		f.watch(7 * time.Hour)
		f.start(1, backup(f))
		f.watch(10 * time.Minute)
	})

	wantAlarms(t, "backup with MaxRuns", "00:36 backup missed", func(f *fleet) {
		f.options.MaxRuns = 1
		stopAfter(f, 10*time.Minute, backup(f))
		f.watch(9 * time.Hour)
	})

	wantAlarms(t, "MaxRuns, and a run is handed over", "00:41 long missed", func(f *fleet) {
		f.options.MaxRuns = 1
		stopAfter(f, 34*time.Minute, withCatchUp(f.job("long", "5 0 * * *", time.Hour), 8*time.Hour))
		f.watch(20 * time.Minute)
	})

	wantAlarms(t, "MaxRuns, watched by another service", "00:36 backup missed", func(f *fleet) {
		f.options.MaxRuns = 1
		stopAfter(f, 10*time.Minute, backup(f))
		f.reader = overview.NewDiscovery(f.store, func() []core.JobStatus { return nil })
		f.watch(time.Hour)
	})

	wantAlarms(t, "a deploy removes MaxRuns", "00:36 backup missed", func(f *fleet) {
		f.options.MaxRuns = 1
		stopAfter(f, 5*time.Minute, backup(f))
		f.options.MaxRuns = 0
		stopAfter(f, 5*time.Minute, backup(f))
		f.watch(time.Hour)
	})

	wantAlarms(t, "monthly", "03:06 invoices missed", func(f *fleet) {
		stopAfter(f, 4*time.Hour, withCatchUp(f.job("invoices", "0 3 1 * *", time.Minute), 240*time.Hour))
		time.Sleep((31*24 - 2) * time.Hour)
		f.watch(2 * time.Hour)
		time.Sleep(9 * 24 * time.Hour) // beyond InactiveAfter
		f.check()
	})
}
