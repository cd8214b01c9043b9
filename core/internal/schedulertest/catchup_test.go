package schedulertest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// daily returns a job that is due every day at the given hour.
func (w *world) daily(hour int) core.Job {
	schedule := cron.MustParse(fmt.Sprintf("0 %d * * *", hour), time.UTC)
	return core.Job{Name: "job", Schedule: schedule, Handler: w.working(0), Timing: core.Timing{CatchUp: time.Hour}}
}

// runBetween runs an instance from one time after midnight to another.
func (w *world) runBetween(from, until time.Duration, st store.Store, job core.Job) {
	at(from)
	in := w.deploy(st, job)
	at(until)
	in.stop()
}

// checkRestart starts an instance, and compares the slots that it catches up and reports as missed,
// in hours after midnight, with want.
func (w *world) checkRestart(when time.Duration, st store.Store, job core.Job, want string) {
	w.t.Helper()
	at(when)
	before := len(w.ran())
	in := w.deploy(st, job)
	time.Sleep(2 * time.Minute)
	in.stop()

	var got []string
	for _, m := range eventsOf[core.Missed](in) {
		got = append(got, fmt.Sprintf("missed %v-%v", since(store.Time(m.First)).Hours(), since(store.Time(m.Last)).Hours()))
	}
	for _, r := range w.ran()[before:] {
		got = append(got, fmt.Sprint("ran ", since(r.ScheduledAt).Hours()))
	}
	if got := strings.Join(got, ", "); got != want {
		w.t.Errorf("after the start at %v: %q; want %q", when, got, want)
	}
}

func hoursAfterMidnight(h float64) time.Duration { return time.Duration(h * float64(time.Hour)) }

func spanOfHours(from, until float64) control.Span {
	return control.Span{From: midnight.Add(hoursAfterMidnight(from)).UnixMilli(), Until: midnight.Add(hoursAfterMidnight(until)).UnixMilli()}
}

// Times are in hours after the first midnight, so a job that is due daily at 03:00 has the slots 3, 27,
// 51 and so on. Its CatchUp is one hour.
func TestCatchUpWithControlRecords(t *testing.T) {
	h := hoursAfterMidnight
	setPause := func(w *world, when float64, req store.PauseRequest) {
		at(h(when))
		if _, err := store.SetPause(w.t.Context(), w.st, req); err != nil {
			w.t.Fatal(err)
		}
	}
	putNamespace := func(w *world, n control.Namespace) {
		w.putRecord(control.Versioned[control.Namespace]{Value: n, Version: w.namespaceRecord().Version}.Encode(control.NamespaceKey))
	}
	newJob := func(w *world) core.Job {
		j := w.daily(3)
		j.Timing.NoCatchUpWhenNew = true
		return j
	}

	for name, test := range map[string]func(w *world){
		"paused twice": func(w *world) {
			w.runBetween(h(2.9), h(3.1), w.st, w.daily(3))
			pause := store.PauseRequest{Job: "job", By: "kim", Until: store.Forever}
			resume := store.PauseRequest{Job: "job", By: "kim"}
			setPause(w, 26.9, pause)
			setPause(w, 27.1, resume)
			w.editJobRecord("job", func(j *control.Job) { j.Pauses = j.Pauses.With(spanOfHours(26.9, 27.1)) })
			setPause(w, 27.2, pause)
			setPause(w, 27.3, resume)
			w.checkRestart(h(27.4), w.st, w.daily(3), "")
			w.checkRestart(h(30), w.st, w.daily(3), "")
			w.checkRestart(h(75.5), w.st, w.daily(3), "missed 51-51, ran 75")
		},
		"pauses of the namespace and of the job": func(w *world) {
			w.runBetween(h(2.9), h(3.1), w.st, w.daily(3))
			last := spanOfHours(170, 171.1)
			putNamespace(w, control.Namespace{Pauses: control.Spans{spanOfHours(50, 52)}, Pause: control.NamespacePause{From: last.From, Until: last.Until}})
			w.editJobRecord("job", func(j *control.Job) { j.Pauses = control.Spans{spanOfHours(122, 124)} })
			w.checkRestart(h(171.5), w.st, w.daily(3), "missed 27-27, missed 75-99, missed 147-147")
		},
		"earlier pause of the job, and a damaged namespace record": func(w *world) {
			w.runBetween(h(2.9), h(3.1), w.st, w.daily(3))
			w.editJobRecord("job", func(j *control.Job) { j.Pauses = control.Spans{spanOfHours(26.9, 27.1)} })
			w.damageNamespaceRecord()
			w.checkRestart(h(27.4), w.st, w.daily(3), "")
		},
		"exempt from the pause of the namespace": func(w *world) {
			p := spanOfHours(1, 2)
			pause := control.NamespacePause{From: p.From, Until: spanOfHours(1, 3.2).Until, Exempt: map[string]int64{"job": p.Until}}
			putNamespace(w, control.Namespace{Pause: pause})
			w.checkRestart(h(3.5), w.st, w.daily(3), "ran 3")
		},
		"down over the first slot of a new schedule": func(w *world) {
			w.runBetween(h(2.9), h(3.1), w.st, w.daily(3))
			w.checkRestart(h(7.2), w.st, w.daily(7), "")
			w.checkRestart(h(7.5), w.st, w.daily(7), "")
			w.checkRestart(h(31.5), w.st, w.daily(7), "ran 31")
		},
		"down long after the first slot of a new schedule": func(w *world) {
			w.runBetween(h(2.9), h(3.1), w.st, w.daily(3))
			w.runBetween(h(8), h(8.1), w.st, w.daily(7))
			w.checkRestart(h(40), w.st, w.daily(7), "missed 31-31")
		},
		"rolling deploy in which the old schedule runs once more": func(w *world) {
			at(h(2.8))
			old := w.deploy(w.st, w.daily(3))
			at(h(2.9))
			in := w.deploy(w.st, w.daily(7))
			at(h(3.1))
			old.stop()
			at(h(4))
			in.stop()
			w.checkRestart(h(7.5), w.st, w.daily(7), "ran 7")
		},
		"a run of a schedule that was never registered": func(w *world) {
			w.runBetween(h(1), h(1.1), w.st, w.daily(7))
			w.runBetween(h(2.9), h(3.1), &unregisteredStore{Store: w.st, JobsRecaller: w.st}, w.daily(3))
			w.checkRestart(h(7.2), w.st, w.daily(7), "")
			w.checkRestart(h(7.5), w.st, w.daily(7), "")
			w.checkRestart(h(31.5), w.st, w.daily(7), "ran 31")
		},
		"rollback before any run": func(w *world) {
			w.runBetween(h(2.9), h(3.1), w.st, w.daily(3))
			w.runBetween(h(4), h(4.1), w.st, w.daily(7))
			w.runBetween(h(5), h(5.1), w.st, w.daily(3))
			w.checkRestart(h(7.5), w.st, w.daily(7), "")
		},
		"a tool's manual run repeats the old schedule": func(w *world) {
			w.runBetween(h(2.9), h(3.1), w.st, w.daily(3))
			w.runBetween(h(4), h(4.1), w.st, w.daily(7))

			req := store.ClaimRequest{
				Job: "job", Slot: time.Now().UnixMilli(), ID: store.NewClaimID(),
				Instance: "kim", ByHand: true, Reason: store.ReasonScheduled,
				Lease: time.Minute, MaxEarly: time.Second, MaxLate: time.Minute,
				Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 10, Schedule: w.daily(3).Schedule.String(),
			}
			won, err := w.st.Claim(w.t.Context(), req)
			if err == nil {
				release := store.FinishRequest{Job: "job", Slot: req.Slot, ID: req.ID, Token: won.Token, Outcome: store.OutcomeReleased}
				_, err = w.st.Finish(w.t.Context(), release)
			}
			if err != nil {
				w.t.Fatal(err)
			}

			w.checkRestart(h(7.5), w.st, w.daily(7), "ran 7")
		},
		"new job": func(w *world) { w.checkRestart(h(3.5), w.st, w.daily(3), "ran 3") },
		"new job with NoCatchUpWhenNew": func(w *world) {
			w.checkRestart(h(3.2), w.st, newJob(w), "")
			w.checkRestart(h(3.5), w.st, newJob(w), "")
			w.checkRestart(h(27.5), w.st, newJob(w), "ran 27")
		},
		"NoCatchUpWhenNew without control records": func(w *world) {
			st := &unregisteredStore{Store: w.st, JobsRecaller: w.st}
			w.runBetween(h(2), h(2.1), st, newJob(w))
			w.checkRestart(h(3.5), st, newJob(w), "")
			w.runBetween(h(26.9), h(27.1), st, newJob(w))
			w.checkRestart(h(51.5), st, newJob(w), "ran 51")
		},
		"unreadable records": func(w *world) {
			w.runBetween(h(2.9), h(3.1), w.st, w.daily(3))
			st := &recordStore{Store: w.st}
			st.fail(store.ErrNotApplied)
			w.checkRestart(h(51.5), st, w.daily(3), "ran 51")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(newWorld(t, model.Options{})) })
		})
	}
}

// unregisteredStore is a store that reports the states of jobs but keeps no control records.
type unregisteredStore struct {
	store.Store
	store.JobsRecaller
}

func TestRaisingCatchUpRunsAMissedSlot(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		job := w.daily(2)
		w.runBetween(time.Hour, time.Hour+time.Minute, w.st, job)

		at(3*time.Hour + time.Minute)
		in := w.deploy(w.st, job)
		time.Sleep(time.Minute)
		w.wantHistory("job", "")

		job.Timing.CatchUp = 8 * time.Hour
		ok(t, in.Sync("", []core.Job{job}))
		time.Sleep(10 * time.Second)
		w.wantHistory("job", "2h0m0s/1 success")
	})
}
