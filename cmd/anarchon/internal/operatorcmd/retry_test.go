package operatorcmd

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// retriedJob returns a store in which the job j has failed at 01:00 and in its first retry, and a function
// that stops the instance. The second retry, which is not yet due, runs until it is cancelled.
func retriedJob(t *testing.T) (s store.Store, stop func()) {
	s = model.New(model.Options{})
	time.Sleep(59 * time.Minute)
	sched, err := core.New(s, core.Options{Logger: slog.New(slog.DiscardHandler), Instance: "host-a"})
	if err != nil {
		t.Fatal(err)
	}

	retried := make(chan struct{})
	handler := func(ctx context.Context, run core.Run) error {
		switch run.Retry {
		case 1:
			close(retried)
		case 2:
			<-ctx.Done()
			return context.Cause(ctx)
		}
		return errors.New("the relay is down")
	}
	err = sched.Add(core.Job{
		Name:     "j",
		Schedule: core.Every(time.Hour),
		Timing:   core.Timing{NoCatchUpWhenNew: true, RetryFor: time.Hour},
		Handler:  handler,
	})
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- sched.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		<-ended
	})
	t.Cleanup(stop)

	<-retried
	synctest.Wait()
	return s, stop
}

func TestPendingRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := retriedJob(t)
		o, out, errs := newTestOperator(t, s)
		if err := o.pause(t.Context(), []string{"j"}, 5*time.Minute); err != nil || strings.Contains(errs.String(), "retry") {
			t.Errorf("a short pause: %v\n%s", err, errs)
		}
		wantOutput(t, o.pause(t.Context(), []string{"j"}, time.Hour), errs, "drops the pending retry of j")
		wantOutput(t, o.triggerFailed(t.Context(), []string{"j"}, 0), out, "as a re-run of slot 2000-01-01 01:00:00\n")
		wantOutput(t, nil, errs, "replaces retry 2 of slot 2000-01-01 01:00:00,")
	})
}

func TestEndRetry(t *testing.T) {
	for _, how := range []endAction{stopping, closing} {
		synctest.Test(t, func(t *testing.T) {
			s, stop := retriedJob(t)
			time.Sleep(3 * time.Minute) // the second retry starts
			o, out, errs := newTestOperator(t, s)
			wantOutput(t, o.triggerFailed(t.Context(), []string{"j"}, 0), errs, "skipped, because a retry of the slot is in progress")

			if how == closing {
				stop()
			}
			wantOutput(t, o.end(t.Context(), how, []string{"j"}), out, "j, slot 2000-01-01 01:00:00 (retry 2): "+how.done)
			if strings.Contains(out.String(), control.AskedBy) {
				t.Errorf("the output attributes the retry to an operator:\n%s", out)
			}

			jobs, err := overview.List(t.Context(), s, nil)
			if err != nil || jobs[0].LastRun().Retry != 2 {
				t.Errorf("the last run is no longer known as retry 2: %+v, %v", jobs, err)
			}
		})
	}
}
