package operatorcmd

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// slowJob is an instance with the job "n", whose runs take a minute. The test starts at midnight.
type slowJob struct {
	t        *testing.T
	store    store.Store
	midnight time.Time

	mu     sync.Mutex
	fails  bool
	manual []core.Run
}

func withSlowJob(t *testing.T, schedule core.Schedule, test func(t *testing.T, j *slowJob)) {
	synctest.Test(t, func(t *testing.T) {
		j := &slowJob{t: t, store: model.New(model.Options{}), midnight: time.Now()}
		sched, err := core.New(j.store, core.Options{Logger: slog.New(slog.DiscardHandler), Instance: "host-a"})
		if err == nil {
			err = sched.Add(core.Job{Name: "n", Schedule: schedule, Handler: j.handle, Timing: core.Timing{NoCatchUpWhenNew: true}})
		}
		if err != nil {
			t.Fatal(err)
		}

		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() { _ = sched.Run(ctx) })
		defer wg.Wait()
		defer cancel()

		time.Sleep(10 * time.Minute)
		test(t, j)
	})
}

func (j *slowJob) handle(ctx context.Context, run core.Run) (err error) {
	j.mu.Lock()
	if run.Manual {
		j.manual = append(j.manual, run)
	}
	if j.fails {
		err = errors.New("the database is down")
	}
	j.mu.Unlock()

	select {
	case <-ctx.Done():
	case <-time.After(time.Minute):
	}
	return err
}

func (j *slowJob) setFailing(fails bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.fails = fails
}

// failUntil fails every run that starts before the given time after midnight.
func (j *slowJob) failUntil(d time.Duration) {
	j.setFailing(true)
	time.Sleep(time.Until(j.midnight.Add(d)))
	j.setFailing(false)
}

func (j *slowJob) hour(h time.Duration) int64 { return j.midnight.Add(h * time.Hour).UnixMilli() }

// trigger runs the command as kim, and returns its notices.
func (j *slowJob) trigger(req operator.TriggerRequest, again bool) (notices string, err error) {
	o, _, errs := newTestOperator(j.t, j.store)
	o.why = "the alert"
	o.again = again
	req.Job = "n"
	err = o.trigger(j.t.Context(), req)
	return errs.String(), err
}

// run triggers a run, and waits for its end.
func (j *slowJob) run(req operator.TriggerRequest) (notices string) {
	j.t.Helper()
	notices, err := j.trigger(req, false)
	if err != nil {
		j.t.Fatal(err)
	}
	time.Sleep(2 * time.Minute)
	return notices
}

func (j *slowJob) wantRefusal(req operator.TriggerRequest, outcome string) {
	j.t.Helper()
	_, err := j.trigger(req, false)
	for _, want := range []string{"n: kim already repeated slot 2000-01-01 01:00:00 at 2000-01-01 01:1", "that run " + outcome, "-again"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			j.t.Errorf("err = %v, want %q in it", err, want)
		}
	}
}

// wantRuns checks the slots that the manual runs have repeated. 0 stands for a new slot.
func (j *slowJob) wantRuns(want ...int64) {
	j.t.Helper()
	time.Sleep(2 * time.Minute)
	j.mu.Lock()
	defer j.mu.Unlock()

	var got []int64
	for _, run := range j.manual {
		if !run.Rerun {
			run.Slot = 0
		}
		got = append(got, run.Slot)
	}
	if !slices.Equal(got, want) {
		j.t.Errorf("the manual runs have repeated the slots %v, want %v", got, want)
	}
}

var (
	everyHour = core.Every(time.Hour)
	plain     = operator.TriggerRequest{}
)

func TestSecondRepeatIsRefused(t *testing.T) {
	withSlowJob(t, everyHour, func(t *testing.T, j *slowJob) {
		j.failUntil(70 * time.Minute)
		repeat := operator.TriggerRequest{Rerun: j.hour(1)}
		if _, err := j.trigger(repeat, false); err != nil {
			t.Fatal(err)
		}
		j.wantRefusal(repeat, "has not finished")
		j.wantRefusal(plain, "has not finished")
		time.Sleep(2 * time.Minute)
		j.wantRefusal(repeat, "succeeded")

		// The next request drops the first one, so that only the history has the repeat.
		time.Sleep(2 * time.Hour)
		j.run(plain)
		j.wantRefusal(repeat, "succeeded")
		j.wantRuns(j.hour(1), 0)

		for range 2 { // after a successful repeat, and then during an unfinished one
			if _, err := j.trigger(repeat, true); err != nil {
				t.Fatal(err)
			}
		}
		j.wantRuns(j.hour(1), 0, j.hour(1), j.hour(1))
	})
}

func TestBackfillRepeatsEachSuccessfulSlot(t *testing.T) {
	withSlowJob(t, everyHour, func(t *testing.T, j *slowJob) {
		time.Sleep(3 * time.Hour)
		for h := range time.Duration(3) {
			if _, err := j.trigger(operator.TriggerRequest{Rerun: j.hour(h + 1)}, false); err != nil {
				t.Fatal(err)
			}
		}
		j.wantRuns(j.hour(1), j.hour(2), j.hour(3))
	})
}

func TestFailedRepeatCanBeRepeated(t *testing.T) {
	withSlowJob(t, everyHour, func(t *testing.T, j *slowJob) {
		time.Sleep(time.Hour)
		repeat := operator.TriggerRequest{Rerun: j.hour(1)}
		j.run(repeat)

		j.setFailing(true)
		if _, err := j.trigger(repeat, true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		j.run(repeat)
		j.wantRuns(j.hour(1), j.hour(1), j.hour(1))
	})
}

func TestTwoPlainTriggersStartTwoRuns(t *testing.T) {
	withSlowJob(t, everyHour, func(t *testing.T, j *slowJob) {
		time.Sleep(time.Hour)
		for range 2 {
			if _, err := j.trigger(plain, false); err != nil {
				t.Fatal(err)
			}
		}
		j.wantRuns(0, 0)
	})
}

func TestPlainTriggerRepeatsFailedSlot(t *testing.T) {
	withSlowJob(t, everyHour, func(t *testing.T, j *slowJob) {
		j.failUntil(70 * time.Minute)
		const want = "this run is for slot 2000-01-01 01:00:00, which did not succeed"
		if notices := j.run(plain); !strings.Contains(notices, want) {
			t.Errorf("notices = %q, want %q in them", notices, want)
		}
		j.wantRefusal(plain, "succeeded")
		if _, err := j.trigger(plain, true); err != nil {
			t.Fatal(err)
		}
		j.wantRuns(j.hour(1), j.hour(1))

		// A run of a new slot ends the refusal.
		j.run(operator.TriggerRequest{NewSlot: true})
		j.run(plain)
		j.wantRuns(j.hour(1), j.hour(1), 0, 0)
	})
}

func TestSlotNowStartsNewSlot(t *testing.T) {
	withSlowJob(t, everyHour, func(t *testing.T, j *slowJob) {
		j.failUntil(70 * time.Minute)
		j.run(operator.TriggerRequest{NewSlot: true})
		j.wantRuns(0)
	})
}

func TestPlainTriggerRepeatsOnlyNewestScheduledSlot(t *testing.T) {
	for name, schedule := range map[string]core.Schedule{"manual": core.Manual, "hourly": everyHour} {
		t.Run("failed manual run of a job that is "+name, func(t *testing.T) {
			withSlowJob(t, schedule, func(t *testing.T, j *slowJob) {
				time.Sleep(time.Hour)
				j.setFailing(true)
				j.run(plain)
				j.run(plain)
				j.wantRuns(0, 0)
			})
		})
	}

	t.Run("failed repeat of an older slot", func(t *testing.T) {
		withSlowJob(t, everyHour, func(t *testing.T, j *slowJob) {
			time.Sleep(2 * time.Hour)
			j.setFailing(true)
			j.run(operator.TriggerRequest{Rerun: j.hour(1)})
			j.run(plain)
			j.wantRuns(j.hour(1), 0)
		})
	})

	t.Run("newer slot is running", func(t *testing.T) {
		withSlowJob(t, everyHour, func(t *testing.T, j *slowJob) {
			j.failUntil(2*time.Hour + 30*time.Second)
			j.run(plain)
			j.wantRuns(0)
		})
	})
}

func TestPlainTriggerRepeatsMissedSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		service, _, stop := failedTenants(t, 1)
		stop()
		time.Sleep(90 * time.Minute)
		service.start(t)

		o, out, errs := newTestOperator(t, service.store)
		err := o.trigger(t.Context(), operator.TriggerRequest{Job: "t/000"})
		wantOutput(t, err, errs, "slot 2000-01-01 02:00:00, which was missed")
		wantOutput(t, err, out, "re-run of slot 2000-01-01 02:00:00")
	})
}
