package hosttest

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// A running job survives repeated crashes of its plugin, because heartbeats reach the restarted
// process before the lease expires.
func TestRunningJobSurvivesItsPlugin(t *testing.T) {
	const deaths = 4
	client := open(t, sqlite(newFile(t)))
	running := make(chan core.Run, 1)
	release := make(chan struct{})
	var mu sync.Mutex
	var events []core.Event
	ended := make(chan core.Event, 1)

	scheduler, err := core.New(client, core.Options{
		Timing: core.Timing{Lease: 10 * time.Second, Heartbeat: 100 * time.Millisecond},
		Logger: testLogger(t),
		OnEvent: func(e core.Event) {
			mu.Lock()
			events = append(events, e)
			mu.Unlock()
			switch e.(type) {
			case core.Succeeded, core.Failed, core.Interrupted, core.Lost:
				ended <- e
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}

	err = scheduler.Add(core.Job{
		Name:     "long",
		Schedule: core.Every(time.Hour),
		Timing:   core.Timing{CatchUp: 2 * time.Hour}, // so that the run starts immediately
		Handler: func(ctx context.Context, run core.Run) error {
			running <- run
			select {
			case <-release:
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	stopped := make(chan error, 1)
	go func() { stopped <- scheduler.Run(ctx) }()

	var run core.Run
	select {
	case run = <-running:
	case <-time.After(waitTimeout):
		inconclusive.Fatalf(t, "the job does not begin")
	}

	leaseLeft := func() time.Duration { // time left on the run's lease
		a, err := client.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{"long"}})
		if err != nil || len(a.Runs) != 1 || a.Runs[0].Token != run.Token {
			t.Fatalf("unfinished: %+v, %v", a, err)
		}
		return a.Runs[0].Left
	}
	for death := range deaths {
		pid := client.PID()
		before := leaseLeft()
		syscall.Kill(pid, syscall.SIGKILL)
		await.ProcessExit(t, pid)
		// Without a renewal the time left only falls, so wait until it is about as long as before the kill.
		await.Until(t, fmt.Sprint("a renewal of the lease after death ", death), func() bool {
			return leaseLeft() > before-50*time.Millisecond && client.PID() != pid
		})
	}

	close(release)
	select {
	case e := <-ended:
		if done, ok := e.(core.Succeeded); !ok || done.Run.Token != run.Token {
			t.Errorf("the run ended as %T %+v, want Succeeded with the token %v", e, e, run.Token)
		}
	case <-time.After(waitTimeout):
		t.Error("the run did not end")
	}

	stop()
	if err := <-stopped; err != nil {
		t.Errorf("stop: %v", err)
	}

	h, err := client.History(t.Context(), store.HistoryRequest{Job: "long", Limit: 10})
	switch {
	case err != nil || len(h.Attempts) != 1:
		t.Errorf("History = %+v, %v; want one attempt", h.Attempts, err)
	case h.Attempts[0].Status != store.StatusSuccess:
		t.Errorf("Status = %v, want success", h.Attempts[0].Status)
	case h.Attempts[0].Token != run.Token:
		t.Errorf("Token = %v, want %v", h.Attempts[0].Token, run.Token)
	}

	mu.Lock()
	defer mu.Unlock()
	for _, e := range events {
		switch e.(type) {
		case core.Unconfirmed, core.Lost, core.Interrupted, core.Failed:
			t.Errorf("unexpected event %T %+v", e, e)
		}
	}
}
