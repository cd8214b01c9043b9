package operatorcmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// tenants is a service with hourly jobs t/000, t/001 and so on. Only scheduled runs fail, and those
// of t/000 do not.
type tenants struct {
	store store.Store
	jobs  int
	mu    sync.Mutex
	runs  []core.Run
}

func (service *tenants) start(t *testing.T) (stop func()) {
	sched, err := core.New(service.store, core.Options{Logger: slog.New(slog.DiscardHandler), Instance: "host-a"})
	for i := 0; i < service.jobs && err == nil; i++ {
		handler := func(_ context.Context, run core.Run) error {
			service.mu.Lock()
			defer service.mu.Unlock()
			service.runs = append(service.runs, run)
			if run.Manual || i == 0 {
				return nil
			}
			return errors.New("the database is down")
		}
		err = sched.Add(core.Job{
			Name:     fmt.Sprintf("t/%03d", i),
			Schedule: core.Every(time.Hour),
			Timing:   core.Timing{NoCatchUpWhenNew: true},
			Handler:  handler,
		})
	}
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
	return stop
}

// takeRuns returns the runs since the last call.
func (service *tenants) takeRuns() (runs []core.Run) {
	service.mu.Lock()
	defer service.mu.Unlock()
	runs, service.runs = service.runs, nil
	return runs
}

// failedTenants returns a running service whose jobs have failed at slot.
func failedTenants(t *testing.T, jobs int) (service *tenants, slot int64, stop func()) {
	slot = time.Now().Add(time.Hour).UnixMilli()
	time.Sleep(59 * time.Minute)
	service = &tenants{store: model.New(model.Options{}), jobs: jobs}
	stop = service.start(t)
	time.Sleep(3 * time.Minute)
	service.takeRuns()
	return service, slot, stop
}

// The command requests at most 80 runs at a time. Of the 122 jobs, t/000 has succeeded and t/001 is
// paused, which leaves 120.
func TestTriggerFailedExceedsTheLimitOnRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		service, slot, _ := failedTenants(t, 122)
		o, out, errs := newTestOperator(t, service.store)
		if _, err := o.control().Pause(t.Context(), "t/001", 0); err != nil {
			t.Fatal(err)
		}

		began := time.Now()
		err := o.triggerFailed(t.Context(), []string{"t/*"}, 0)
		if n := strings.Count(out.String(), "as a re-run"); err != nil || n != 120 {
			t.Fatalf("%d re-runs, %v; want 120\n%s%s", n, err, out, errs)
		}
		wantOutput(t, nil, errs, "t/001, slot 2000-01-01 01:00:00: skipped, because it is paused")
		if took := time.Since(began); took > 30*time.Second {
			t.Errorf("took %v, so finished re-runs have blocked the rest", took)
		}

		synctest.Wait()
		runs := service.takeRuns()
		for _, run := range runs {
			if run.Slot != slot || !run.Rerun {
				t.Errorf("run = %+v, want a re-run of slot %d", run, slot)
			}
		}
		if len(runs) != 120 {
			t.Errorf("%d runs, want 120", len(runs))
		}

		out.Reset()
		if err := o.triggerFailed(t.Context(), []string{"t/*", "t/001"}, 0); err != nil {
			t.Fatalf("with the paused job's name: %v", err)
		}
		if got := out.String(); strings.Count(got, "\n") != 1 || !strings.HasPrefix(got, "t/001") {
			t.Errorf("with the paused job's name, the output is %q; want one line for t/001", got)
		}
	})
}

func TestTriggerFailedWithoutInstancesLeavesNoRequest(t *testing.T) {
	for _, interruptAfter := range []time.Duration{time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			service, _, stop := failedTenants(t, 83) // 82 fail, two more than are requested at a time
			stop()

			o, _, errs := newTestOperator(t, service.store)
			ctx, cancel := context.WithTimeout(t.Context(), interruptAfter)
			defer cancel()
			err := o.triggerFailed(ctx, []string{"t/*"}, 2*time.Second)
			if err == nil || !strings.Contains(err.Error(), "82 of 82") {
				t.Errorf("err = %v, want 82 of 82 failures", err)
			}
			wantOutput(t, nil, errs, "no run was requested for t/081, t/082")

			editNamespace(t, service.store, func(n *control.Namespace) {
				if r := control.Find(n.Requests, func(r control.Request) bool { return r.Outcome == "" }); r != nil {
					t.Errorf("a request remains: %+v", r)
				}
			})
		})
	}
}

func TestFinishedRerunsDoNotBlockTriggers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storeWithDefinitions(t, "n")
		now := time.Now().UnixMilli()
		running, err := handOverRun(t, s, "running")
		if err != nil {
			t.Fatal(err)
		}

		// The record has 100 started re-runs, of which only the first is unfinished.
		editNamespace(t, s, func(n *control.Namespace) {
			for i := range 100 {
				n.Requests = append(n.Requests, control.Request{
					Job:      fmt.Sprint("t/", i),
					ID:       now - 1,
					Rerun:    1,
					Slot:     running.Slot,
					Outcome:  control.Started,
					ClosedAt: now,
				})
			}
			n.Requests[0].Job = running.Job
		})

		o, _, _ := newTestOperator(t, s)
		if _, err := o.control().Submit(t.Context(), control.Request{Job: "n"}); err != nil {
			t.Error(err)
		}
		editNamespace(t, s, func(n *control.Namespace) {
			if r := n.RequestOfRun(running.Job, running.Slot); r == nil || r.EndedAt != 0 {
				t.Errorf("the request of the unfinished re-run is %+v", r)
			}
		})
	})
}

func TestTriggerOfWaitingSlotStartsHandlerOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		service, slot, stop := failedTenants(t, 1)
		stop()
		time.Sleep(time.Hour)

		// The next slot has passed without an instance, and is requested before one starts.
		o, out, _ := newTestOperator(t, service.store)
		req := operator.TriggerRequest{Job: "t/000", Rerun: slot + time.Hour.Milliseconds()}
		result := make(chan error)
		go func() { result <- o.trigger(t.Context(), req) }()
		time.Sleep(time.Second)
		service.start(t)
		err := <-result
		time.Sleep(time.Minute)
		wantOutput(t, err, out, "its own run satisfies the request")
		if runs := service.takeRuns(); len(runs) != 1 || runs[0].Manual {
			t.Errorf("runs = %+v, want one that is not manual", runs)
		}

		err = o.trigger(t.Context(), req)
		synctest.Wait()
		if runs := service.takeRuns(); err != nil || len(runs) != 1 || !runs[0].Rerun {
			t.Errorf("after the slot has run: %v, runs %+v; want one re-run", err, runs)
		}
	})
}

func TestTriggerFailedNamesTheSlotThatItReplaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		service, _, stop := failedTenants(t, 2)
		stop()
		time.Sleep(time.Hour)
		o, _, errs := newTestOperator(t, service.store)
		if _, err := o.control().Pause(t.Context(), "t/001", 0); err != nil {
			t.Fatal(err)
		}

		service.start(t)
		wantOutput(t, o.triggerFailed(t.Context(), []string{"t/001"}, 0), errs, "the run of t/001 replaces slot 2000-01-01 02:00:00")
	})
}

func TestTriggerFailedEndsWhenItsRequestsAreWithdrawn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		service, _, stop := failedTenants(t, 85) // 84 fail, four more than are requested at a time
		stop()
		o, _, errs := newTestOperator(t, service.store)
		result := make(chan error)
		go func() { result <- o.triggerFailed(t.Context(), []string{"t/*"}, 0) }()
		synctest.Wait()

		other, _, _ := newTestOperator(t, service.store)
		if err := other.end(t.Context(), stopping, []string{"t/*"}); err != nil {
			t.Error(err)
		}

		service.start(t)
		if err := <-result; err == nil || !strings.Contains(err.Error(), "84 of 84") || strings.Contains(err.Error(), "repeat") {
			t.Errorf("err = %v, want 84 of 84 failures without advice to repeat the command", err)
		}
		wantOutput(t, nil, errs, "was withdrawn; no run was requested for t/081, t/082, t/083, t/084")

		time.Sleep(time.Minute)
		if runs := service.takeRuns(); len(runs) > 0 {
			t.Errorf("runs after the stop: %+v", runs)
		}
	})
}

func TestTriggerFailedExplainsWhyItRequestsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		service, _, _ := failedTenants(t, 2)
		o, _, errs := newTestOperator(t, service.store)
		if _, err := o.control().Pause(t.Context(), "t/001", 0); err != nil {
			t.Fatal(err)
		}

		wantOutput(t, o.triggerFailed(t.Context(), []string{"t/*"}, 0), errs, "every failing job was skipped")
		wantOutput(t, o.triggerFailed(t.Context(), []string{"t/000"}, 0), errs, "t/000 has no failed slot")
		if err := o.triggerFailed(t.Context(), []string{"typo*"}, 0); err == nil || !strings.Contains(err.Error(), "matches typo*") {
			t.Errorf("a pattern without a match: %v", err)
		}
	})
}

func TestTriggerFailedReadsHistoriesConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const jobs = 4 * cli.MaxCalls
		s := model.New(model.Options{})
		for i := range jobs { // only the history shows whether a job with an unfinished run is failing
			_, err := s.Claim(t.Context(), store.ClaimRequest{
				Job: fmt.Sprint("t/", i), Slot: time.Now().UnixMilli(), ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled,
				Lease: time.Hour, MaxLate: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 1, HistorySize: 10,
			})
			if err != nil {
				t.Fatal(err)
			}
		}

		slow := &wrap.Store{To: s, By: func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
			if _, isHistory := request.(store.HistoryRequest); isHistory {
				time.Sleep(time.Second)
			}
			return call(ctx)
		}}
		o, _, _ := newTestOperator(t, slow)

		start := time.Now()
		if _, _, err := o.findFailedSlots(t.Context(), []string{"t/*"}); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(start); took != 4*time.Second {
			t.Errorf("%d reads of 1s took %v, want 4s", jobs, took)
		}
	})
}
