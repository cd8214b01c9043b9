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
// recordsSuccess is false for a driver that leaves the backend no connection.
func ClosedPool(t *testing.T, recordsSuccess bool, newStore func(*testing.T) func() Service) {
	if recordsSuccess {
		t.Run("a success is recorded", func(t *testing.T) {
			t.Parallel()
			newService := newStore(t)
			closing, other := startInstance(t, newService()), startInstance(t, newService())
			job := core.Job{Timing: core.Timing{Lease: time.Minute}, Handler: func(context.Context, core.Run) error { return nil }}
			closing.closeDuring(t, job)()
			if got := other.awaitResult(t); got.Status != store.StatusSuccess || got.Attempt != 1 {
				t.Errorf("the run ended as %+v; want a success of attempt 1", got)
			}
		})
	}
	t.Run("another instance completes a failure", func(t *testing.T) {
		t.Parallel()
		newService := newStore(t)
		closing, other := startInstance(t, newService()), startInstance(t, newService())
		timing := core.Timing{Lease: 2 * time.Second, StopTimeout: 100 * time.Millisecond}
		closing.closeDuring(t, core.Job{Timing: timing, Handler: closing.usePool})()
		other.add(t, manualJob(core.Job{Timing: timing, Handler: other.usePool}))
		if got := other.awaitResult(t); got.Status != store.StatusSuccess {
			t.Errorf("the run ended as %+v; want a success of the other instance", got)
		}
	})
	t.Run("no slot is claimed", func(t *testing.T) {
		t.Parallel()
		closing := startInstance(t, newStore(t)())
		timing := core.Timing{Lease: time.Minute, Heartbeat: 100 * time.Millisecond, StopTimeout: 100 * time.Millisecond}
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
		for end := time.Now().Add(1500 * time.Millisecond); time.Now().Before(end); time.Sleep(10 * time.Millisecond) { // a slot, and many heartbeats
			if err := closing.Healthy(); err == nil || started.Load() {
				t.Fatalf("Healthy = %v, and a run started: %v; want an error and no run", err, started.Load())
			}
		}
	})
}

// instance is a running scheduler of a Service.
type instance struct {
	*core.Scheduler
	service Service
}

func startInstance(t *testing.T, service Service) instance {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	service.Plugin.Logger = log
	plugin, err := storekit.Open(t.Context(), service.Plugin)
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() { plugin.Close() })
	s, err := core.New(plugin, core.Options{Logger: log})
	if err != nil {
		testerr.Fatal(t, err)
	}
	done := make(chan error)
	go func() { done <- s.Run(t.Context()) }()
	t.Cleanup(func() { <-done })
	return instance{s, service}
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
	job.Name, job.Schedule, job.Timing.CatchUp = manualJobName, core.Every(10000*time.Hour), core.Disabled
	return job
}

// closeDuring starts a run of job, and closes the pool. The job's handler is called after resume.
func (in instance) closeDuring(t *testing.T, job core.Job) (resume func()) {
	t.Helper()
	var started atomic.Bool
	resumed, handler := make(chan struct{}), job.Handler
	job.Handler = func(ctx context.Context, run core.Run) error {
		started.Store(true)
		select {
		case <-resumed:
			return handler(ctx, run)
		case <-t.Context().Done():
			return nil
		}
	}
	in.add(t, manualJob(job))
	await.Success(t, "the run is triggered", func() error { return in.RunNow(t.Context(), manualJobName, 0, core.By{Who: "test"}) })
	await.Until(t, "the run starts", started.Load)
	go in.service.Close()
	await.Until(t, "the pool is closed", func() bool { return in.service.Ping(t.Context()) != nil })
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
