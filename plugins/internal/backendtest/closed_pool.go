package backendtest

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// Service is one instance of a service that shares its pool with a backend.
type Service struct {
	Plugin storekit.Plugin
	Ping   func(context.Context) error // uses the pool
	Close  func()                      // closes the pool, and may block
}

// ClosedPool checks what a scheduler does after its service has closed the pool during a run.
// newStore creates an empty store, and returns a function that creates a service on it.
// recordsSuccess is false if closing the pool leaves the backend no connection.
func ClosedPool(t *testing.T, recordsSuccess bool, newStore func(*testing.T) func() Service) {
	if recordsSuccess {
		t.Run("a success is recorded", func(t *testing.T) {
			t.Parallel()
			newService := newStore(t)
			closing := startInstance(t, newService())
			other := startInstance(t, newService())
			job := core.Job{Timing: core.Timing{Lease: time.Minute}, Handler: func(context.Context, core.Run) error { return nil }}

			resume := closing.closeDuring(t, job)
			resume()
			if got := other.awaitResult(t); got.Status != store.StatusSuccess || got.Attempt != 1 {
				t.Errorf("the run ended as %+v; want a success of attempt 1", got)
			}
		})
		t.Run("a success is recorded in a batch with failures", func(t *testing.T) {
			t.Parallel()
			checkMixedBatch(t, newStore(t)())
		})
	} else {
		t.Run("an unrecorded success does not delay the shutdown", func(t *testing.T) {
			t.Parallel()
			checkTakeoverAfterShutdown(t, newStore(t), nil)
		})
	}

	t.Run("another instance completes a failure", func(t *testing.T) {
		t.Parallel()
		checkTakeoverAfterShutdown(t, newStore(t), errors.New("the pool is closed"))
	})

	t.Run("no slot is claimed", func(t *testing.T) {
		t.Parallel()
		closing := startInstance(t, newStore(t)())
		timing := core.Timing{Lease: time.Minute, Heartbeat: 100 * time.Millisecond}
		closing.closeDuring(t, core.Job{Timing: timing, Handler: closing.usePool})
		await.Until(t, "reads fail", func() bool {
			_, err := closing.History(t.Context(), manualJobName, 1)
			return errors.Is(err, store.ErrNotApplied)
		})

		var started atomic.Bool
		closing.add(t, core.Job{Name: "frequent", Schedule: core.Every(time.Second), Handler: func(context.Context, core.Run) error {
			started.Store(true)
			return nil
		}})

		await.Until(t, "the instance is unhealthy", func() bool { return closing.Healthy() != nil })

		// This period includes a slot and many heartbeats.
		for end := time.Now().Add(1500 * time.Millisecond); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			if err := closing.Healthy(); err == nil || started.Load() {
				t.Fatalf("Healthy = %v, and a run started: %v; want an error and no run", err, started.Load())
			}
		}
	})
}

// checkTakeoverAfterShutdown checks a service that closes its pool at SIGTERM, and whose handler
// then returns result. Neither the shutdown nor the takeover may wait for the default StopTimeout.
func checkTakeoverAfterShutdown(t *testing.T, newService func() Service, result error) {
	const limit = 20 * time.Second // less than the default StopTimeout, and enough for a busy machine
	timing := core.Timing{Lease: 4 * time.Second}
	closing := startInstance(t, newService())
	other := startInstance(t, newService())
	resume := closing.closeDuring(t, core.Job{Timing: timing, Handler: func(context.Context, core.Run) error { return result }})

	start := time.Now()
	closing.stop()
	resume()
	<-closing.stopped
	if took := time.Since(start); took > limit {
		t.Errorf("Run returned after %v, want at most %v", took, limit)
	}

	other.add(t, manualJob(core.Job{Timing: timing, Handler: other.usePool}))
	got := other.awaitResult(t)
	if took := time.Since(start); took > limit {
		t.Errorf("the run was taken over after %v, want at most %v", took, limit)
	}
	if got.Status != store.StatusSuccess {
		t.Errorf("Status = %v, want %v", got.Status, store.StatusSuccess)
	}

	// A connection that was borrowed just before the pool closed may still record a success.
	if result != nil && got.Attempt != 2 {
		t.Errorf("Attempt = %d, want 2", got.Attempt)
	}
}

// checkMixedBatch checks that a closed pool costs a batch only its failures. The other finishes must
// be recorded without a retry, because a scheduler that is stopping may have no time for one.
func checkMixedBatch(t *testing.T, service Service) {
	plugin := service.open(t)
	var finishes []store.FinishRequest
	for _, outcome := range []store.Outcome{store.OutcomeFailed, store.OutcomeSuccess, store.OutcomeFailed, store.OutcomeReleased} {
		claim := newClaim()
		won := MustClaim(t, plugin, claim, store.VerdictWon)
		finishes = append(finishes, finishOf(claim, won, outcome))
	}

	service.closePool(t)

	for i, got := range plugin.Batches().Finish(t.Context(), finishes) {
		outcome := finishes[i].Outcome
		if outcome == store.OutcomeFailed {
			if !errors.Is(got.Err, store.ErrInvalid) {
				t.Errorf("finish %d (%v): error = %v, want %v", i, outcome, got.Err, store.ErrInvalid)
			}
		} else if !got.Answer.Recorded {
			t.Errorf("finish %d (%v) = %+v, want it recorded", i, outcome, got)
		}
	}
}

// open opens the service's plugin, which is closed with the test.
func (s Service) open(t *testing.T) *storekit.Client {
	t.Helper()
	s.Plugin.Logger = slog.New(slog.DiscardHandler)
	plugin, err := storekit.Open(t.Context(), s.Plugin)
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() { plugin.Close() })
	return plugin
}

// closePool starts to close the pool, and waits until the service's queries fail.
func (s Service) closePool(t *testing.T) {
	t.Helper()
	go s.Close()
	await.Until(t, "the pool is closed", func() bool { return s.Ping(t.Context()) != nil })
}

// instance is a running scheduler of a Service.
type instance struct {
	*core.Scheduler
	service Service
	stop    func()          // starts the shutdown
	stopped <-chan struct{} // closed when Run has returned
}

func startInstance(t *testing.T, service Service) instance {
	t.Helper()
	in := startScheduler(t, service.open(t))
	in.service = service
	return in
}

// startScheduler returns an instance without a Service.
func startScheduler(t *testing.T, plugin store.Store) instance {
	t.Helper()
	s, err := core.New(plugin, core.Options{Logger: slog.New(slog.DiscardHandler), Grace: time.Minute})
	if err != nil {
		testerr.Fatal(t, err)
	}

	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		_ = s.Run(ctx) // the tests check the results in the store
	}()
	t.Cleanup(func() { <-stopped })
	return instance{Scheduler: s, stop: stop, stopped: stopped}
}

func (in instance) usePool(ctx context.Context, _ core.Run) error { return in.service.Ping(ctx) }

func (in instance) add(t *testing.T, job core.Job) {
	t.Helper()
	if err := in.Add(job); err != nil {
		t.Fatal(err)
	}
}

const manualJobName = "manual"

// manualJob completes job, so that it runs only when it is triggered.
func manualJob(job core.Job) core.Job {
	job.Name = manualJobName
	job.Schedule = core.Every(10000 * time.Hour)
	job.Timing.CatchUp = core.Disabled
	return job
}

// trigger adds job as the manual job, and requests a run.
func (in instance) trigger(t *testing.T, job core.Job) {
	t.Helper()
	in.add(t, manualJob(job))
	await.Success(t, "the run is triggered", func() error {
		return in.RunNow(t.Context(), manualJobName, 0, core.By{Who: "test"})
	})
}

// closeDuring starts a run of job, and closes the pool. The job's handler is called after resume.
func (in instance) closeDuring(t *testing.T, job core.Job) (resume func()) {
	t.Helper()
	var started atomic.Bool
	resumed := make(chan struct{})
	handler := job.Handler
	job.Handler = func(ctx context.Context, run core.Run) error {
		started.Store(true)
		select {
		case <-resumed:
			return handler(ctx, run)
		case <-t.Context().Done():
			return nil
		}
	}

	in.trigger(t, job)
	await.Until(t, "the run starts", started.Load)

	in.service.closePool(t)
	return func() { close(resumed) }
}

// awaitResult returns the attempt of the manual job that succeeded or failed.
func (in instance) awaitResult(t *testing.T) (result store.Attempt) {
	t.Helper()
	await.Until(t, "a result is recorded", func() bool {
		history, _ := in.Store().History(t.Context(), store.HistoryRequest{Job: manualJobName, Limit: 10})
		i := slices.IndexFunc(history.Attempts, func(a store.Attempt) bool {
			return a.Status == store.StatusSuccess || a.Status == store.StatusFailed
		})
		if i >= 0 {
			result = history.Attempts[i]
		}
		return i >= 0
	})
	return result
}
