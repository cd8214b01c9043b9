package schedulertest

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// With default settings, a one-off job stays owed for a week if the store shows that it was registered
// before its slot. The slot is at 01:00.

const oneDay = 24 * time.Hour

func (w *world) defaultOneOff() core.Job {
	job := w.oneOff(1)
	job.Timing = core.Timing{}
	return job
}

// register runs an instance for a minute, which is long enough to register the job.
func (w *world) register(st store.Store, job core.Job) {
	now := since(time.Now())
	w.runBetween(now, now+time.Minute, st, job)
}

func TestOneOffJobAfterDowntime(t *testing.T) {
	const ran, missed = "ran 1", "missed 1-1"
	for name, tt := range map[string]struct {
		timing    core.Timing
		restartAt time.Duration
		want      string
	}{
		"ten minutes":           {core.Timing{}, 70 * time.Minute, ran},
		"just under a week":     {core.Timing{}, 7*oneDay + 59*time.Minute, ran},
		"a week":                {core.Timing{}, 7*oneDay + time.Hour, missed},
		"NoCatchUpWhenNew":      {core.Timing{NoCatchUpWhenNew: true}, oneDay, ran},
		"MaxLate above CatchUp": {core.Timing{MaxLate: time.Hour}, oneDay, ran},
		"explicit CatchUp":      {core.Timing{CatchUp: 5 * time.Minute}, 70 * time.Minute, missed},
		"CatchUp disabled":      {core.Timing{CatchUp: core.Disabled}, 70 * time.Minute, missed},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				job := w.defaultOneOff()
				job.Timing = tt.timing
				w.register(w.st, job)
				w.checkRestart(tt.restartAt, w.st, job, tt.want)
			})
		})
	}
}

func TestOneOffJobInheritsAnExplicitCatchUp(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.register(w.st, w.defaultOneOff())

		at(2 * time.Hour)
		in := w.start(core.Options{Timing: core.Timing{CatchUp: 5 * time.Minute}}, w.defaultOneOff())
		time.Sleep(time.Minute)
		w.wantMissed(in, time.Hour)
	})
}

func TestOneOffJobOutlastsAnObstacle(t *testing.T) {
	// Each function starts an obstacle, and returns the function that ends it.
	for name, obstruct := range map[string]func(*world, *instance) func(){
		"outage": func(_ *world, in *instance) func() {
			in.link.set(cut)
			return func() { in.link.set(whole) }
		},
		"claims time out": func(_ *world, in *instance) func() {
			in.link.setFor(hung, "claim")
			return func() { in.link.setFor(whole) }
		},
		"claims and the jobs query fail": func(_ *world, in *instance) func() {
			in.link.setFor(cut, "claim", "jobs")
			return func() { in.link.setFor(whole) }
		},
		"pause of all jobs": func(w *world, _ *instance) func() {
			w.pauseAll(0)
			return w.resumeAll
		},
		"MaxRuns": func(w *world, in *instance) func() {
			ok(w.t, in.Add(core.Job{Name: "long", Schedule: core.At(time.Now().Add(time.Second)), Handler: w.working(oneDay)}))
			return func() { ok(w.t, in.Stop(w.t.Context(), "long", kim)) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				in := w.start(core.Options{MaxRuns: 1}, w.defaultOneOff())
				at(50 * time.Minute)
				end := obstruct(w, in)
				at(3 * time.Hour)
				w.wantHistory("job", "")

				end()
				time.Sleep(2 * time.Minute)
				w.wantHistory("job", "1h0m0s/1 success")
				w.wantMissed(in)
			})
		})
	}
}

func TestOneOffJobThatCountsAsNewKeepsFiveMinutes(t *testing.T) {
	for name, prepare := range map[string]func(*world){
		"first added after its slot": func(*world) {},
		"forgotten": func(w *world) {
			w.register(w.st, w.defaultOneOff())
			ok(w.t, operator.Operator{Store: w.st}.Forget(w.t.Context(), "job"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				prepare(w)
				w.checkRestart(70*time.Minute, w.st, w.defaultOneOff(), "missed 1-1")
				w.checkRestart(80*time.Minute, w.st, w.defaultOneOff(), "missed 1-1")
			})
		})
	}
}

func TestOneOffJobWithOneAttemptIsNotRepeatedFromABackup(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		job := w.defaultOneOff()
		job.Timing.MaxAttempts = 1

		// The backup has the registration, but not the run.
		backup := w.st.Namespace("backup")
		w.register(backup, job)
		w.checkRestart(59*time.Minute, w.st, job, "ran 1")
		w.checkRestart(3*oneDay, backup, job, "missed 1-1")
	})
}

// erasableStore can lose all its data under running instances.
type erasableStore struct{ atomic.Pointer[model.Store] }

func (s *erasableStore) erase() { s.Store(model.New(model.Options{})) }

// serve is a value for world.intercept. It passes the calls about jobs to the current store.
func (s *erasableStore) serve(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
	st := s.Load()
	switch q := request.(type) {
	case store.ClaimRequest:
		return st.Claim(ctx, q)
	case store.HeartbeatRequest:
		return st.Heartbeat(ctx, q)
	case store.FinishRequest:
		return st.Finish(ctx, q)
	case store.UnfinishedRequest:
		return st.Unfinished(ctx, q)
	case store.HistoryRequest:
		return st.History(ctx, q)
	case store.JobsRequest:
		return st.Jobs(ctx, q)
	case store.PauseRequest:
		return st.Pause(ctx, q)
	case store.GetControlRequest:
		return st.GetControl(ctx, q)
	case store.PutControlRequest:
		return st.PutControl(ctx, q)
	}
	return call(ctx)
}

func (w *world) makeErasable() *erasableStore {
	s := &erasableStore{}
	s.Store(w.st)
	w.intercept = s.serve
	return s
}

func TestEmptiedStoreDoesNotRepeatAOneOffJob(t *testing.T) {
	// Each function cuts an instance off, and returns when another instance should run the job.
	for name, cutOff := range map[string]func(*instance){
		"before the slot": func(in *instance) {
			at(59 * time.Minute)
			in.link.set(cut)
		},
		"while it resends its catch-up": func(in *instance) {
			in.link.setFor(cut, "claim")
			at(90 * time.Minute)
			in.link.set(cut)
			in.link.setFor(whole)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				st := w.makeErasable()
				isolated := w.start(core.Options{}, w.defaultOneOff())
				cutOff(isolated)

				w.start(core.Options{}, w.defaultOneOff())
				time.Sleep(time.Hour)
				w.wantEachRanOnce(time.Hour, 1)

				st.erase()
				isolated.link.set(whole)
				time.Sleep(2 * time.Hour)
				w.wantEachRanOnce(time.Hour, 1)
			})
		})
	}
}

func TestEmptiedStoreDoesNotRunASkippedOneOffJob(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		st := w.makeErasable()
		job := w.defaultOneOff()
		in := w.start(core.Options{}, job)
		at(50 * time.Minute)
		ok(t, in.Pause(t.Context(), "job", 0, kim))
		at(70 * time.Minute)
		ok(t, in.Resume(t.Context(), "job", kim))

		at(oneDay)
		st.erase()
		time.Sleep(time.Hour)

		// A changed setting makes the instance check the slot again, as does a start.
		job.Timeout = time.Minute
		mustChange(t, in.Replace(job))
		w.start(core.Options{}, job)
		time.Sleep(time.Hour)
		w.wantEachRanOnce(time.Hour, 0)
	})
}

func TestForgottenOneOffJobIsPrunedWithinItsWeek(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		in := w.deploy(w.st, w.defaultOneOff())
		at(61 * time.Minute)
		ok(t, in.Remove("job"))
		ok(t, in.Forget(t.Context(), "job"))

		time.Sleep(13 * time.Hour)
		pruned, err := in.Prune(t.Context(), "", 12*time.Hour)
		ok(t, err)
		if pruned != 1 {
			t.Errorf("Prune deleted %d jobs; want 1", pruned)
		}

		ok(t, in.Add(w.defaultOneOff()))
		time.Sleep(time.Hour)
		w.wantEachRanOnce(time.Hour, 1)
	})
}

func TestPlainTriggerOfAnOverdueOneOffJobGivesOneRun(t *testing.T) {
	trigger := func(w *world, viewedAt time.Duration) {
		req := operator.TriggerRequest{Job: "job", ViewedAt: midnight.Add(viewedAt).UnixMilli()}
		parse := func(string) operator.Schedule { return w.defaultOneOff().Schedule }
		_, err := operator.Trigger(w.t.Context(), operator.Operator{Store: w.st, Who: kim.Who}, req, parse)
		ok(w.t, err)
	}

	// Each function is called at 03:00, while no instance is running.
	for name, tt := range map[string]struct {
		play     func(*world)
		newSlots int
	}{
		"before an instance starts": {play: func(w *world) {
			trigger(w, 3*time.Hour)
			startThree(w, w.defaultOneOff())
		}},
		"the slot runs during the confirmation": {play: func(w *world) {
			time.Sleep(time.Second)
			startThree(w, w.defaultOneOff())
			time.Sleep(time.Minute)
			trigger(w, 3*time.Hour)
		}},
		"during a pause of all jobs": {play: func(w *world) {
			w.pauseAll(0)
			startThree(w, w.defaultOneOff())
			trigger(w, 3*time.Hour)
			time.Sleep(time.Minute)
			w.resumeAll()
		}},
		"after the slot has run": {newSlots: 1, play: func(w *world) {
			startThree(w, w.defaultOneOff())
			at(4 * time.Hour)
			trigger(w, 4*time.Hour)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.register(w.st, w.defaultOneOff())
				at(3 * time.Hour)
				tt.play(w)

				time.Sleep(20 * time.Minute)
				w.wantEachRanOnce(time.Hour, 1)
				if got, want := len(w.ran()), 1+tt.newSlots; got != want {
					t.Errorf("the job ran %d times; want %d", got, want)
				}
			})
		})
	}
}
