package operatorcmd

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// triggerUndeployed runs "trigger once -allow-unknown".
func triggerUndeployed(ctx context.Context, t *testing.T, s store.Store) error {
	o, _, _ := newTestOperator(t, s)
	o.allowUnknownFlag(o.cmd)
	o.allowUnknown = true
	return o.trigger(ctx, operator.TriggerRequest{Job: "once"})
}

// deployOnce starts an instance with the job "once", which has one attempt and runs until it is
// cancelled. After kill, the instance no longer reaches the store.
func deployOnce(t *testing.T, s store.Store, starts *atomic.Int32) (kill func()) {
	var isKilled atomic.Bool
	link := &wrap.Store{To: s, By: func(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
		if isKilled.Load() {
			return nil, store.ErrUnavailable
		}
		return call(ctx)
	}}

	scheduler, err := core.New(link, core.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}

	handler := func(ctx context.Context, _ core.Run) error {
		starts.Add(1)
		<-ctx.Done()
		return ctx.Err()
	}
	timing := core.Timing{MaxAttempts: 1, CatchUp: core.Disabled}
	if err := scheduler.Add(core.Job{Name: "once", Schedule: core.Every(10_000 * time.Hour), Handler: handler, Timing: timing}); err != nil {
		t.Fatal(err)
	}

	ended := make(chan error, 1)
	go func() { ended <- scheduler.Run(t.Context()) }()
	t.Cleanup(func() { <-ended })
	return func() { isKilled.Store(true) }
}

func TestTriggerBeforeDeployKeepsMaxAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := coretest.NewStore(store.KindLease)
		triggered := make(chan error, 1)
		go func() { triggered <- triggerUndeployed(t.Context(), t, s) }()
		time.Sleep(time.Second)

		var starts atomic.Int32
		kill := deployOnce(t, s, &starts)
		if err := <-triggered; err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)

		kill()
		deployOnce(t, s, &starts)
		time.Sleep(30 * time.Minute)
		if n := starts.Load(); n != 1 {
			t.Errorf("the handler started %d times, want once", n)
		}
	})
}

func TestInterruptedTriggerDoesNotRunAtDeploy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := coretest.NewStore(store.KindLease)
		ctx, interrupt := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, interrupt)
		if err := triggerUndeployed(ctx, t, s); err == nil {
			t.Fatal("trigger succeeded without an instance")
		}

		var starts atomic.Int32
		deployOnce(t, s, &starts)
		time.Sleep(30 * time.Minute)
		if n := starts.Load(); n != 0 {
			t.Errorf("the handler started %d times, want never", n)
		}
	})
}
