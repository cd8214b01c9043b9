package overloadtest

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/storekit"
)

const (
	instances = 20
	jobs      = 400
	usualCost = 6 * time.Millisecond // of a call
)

// fleet is a service whose jobs are all due together. Times are relative to midnight.
type fleet struct {
	*server
	t        *testing.T
	midnight time.Time

	mu         sync.Mutex
	executions map[time.Duration]map[string]int // by slot and job
}

// startFleet starts the instances at 1 s, on a server that is much quicker than usual.
func startFleet(t *testing.T, interval time.Duration) *fleet {
	f := &fleet{server: newServer(t.Context()), t: t, midnight: time.Now(), executions: map[time.Duration]map[string]int{}}
	f.setCost(usualCost / 50)
	handler := func(ctx context.Context, run core.Run) error {
		f.recordExecution(run)
		return wait.For(ctx, 10*time.Millisecond)
	}

	f.sleepUntil(time.Second)
	for range instances {
		f.startInstance(core.Job{Schedule: core.Every(interval), Handler: handler})
	}
	return f
}

// startInstance starts an instance with copies of job, and stops it at the end of the test.
func (f *fleet) startInstance(job core.Job) {
	t := f.t
	quiet := slog.New(slog.DiscardHandler)
	plugin := storekit.Plugin{Logger: quiet, InProcess: func(storekit.Env) storekit.Backend { return f.server }}
	client, err := storekit.Open(t.Context(), plugin)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })

	s, err := core.New(client, core.Options{Logger: quiet, Timing: core.Timing{NoCatchUpWhenNew: true}})
	if err != nil {
		t.Fatal(err)
	}
	for i := range jobs {
		job.Name = fmt.Sprint("job-", i)
		if err := s.Add(job); err != nil {
			t.Fatal(err)
		}
	}

	var running sync.WaitGroup
	running.Go(func() { s.Run(t.Context()) })
	t.Cleanup(running.Wait)
}

func (f *fleet) recordExecution(run core.Run) {
	f.mu.Lock()
	defer f.mu.Unlock()

	slot := run.ScheduledAt.Sub(f.midnight)
	if f.executions[slot] == nil {
		f.executions[slot] = map[string]int{}
	}
	f.executions[slot][run.Job]++
}

func (f *fleet) sleepUntil(d time.Duration) { time.Sleep(time.Until(f.midnight.Add(d))) }

// slowDown gives the server a tenth of its usual speed for 30 s, and then its usual speed.
func (f *fleet) slowDown() {
	f.setCost(10 * usualCost)
	time.Sleep(30 * time.Second)
	f.setCost(usualCost)
}

func (f *fleet) wantEachRanOnce(slot time.Duration) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()

	if n := len(f.executions[slot]); n != jobs {
		f.t.Errorf("slot %v: %d of %d jobs ran", slot, n, jobs)
	}
	for job, n := range f.executions[slot] {
		if n > 1 {
			f.t.Fatalf("slot %v: %s ran %d times", slot, job, n)
		}
	}
}

func TestFrequentJobsRecoverFromSlowdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const interval = 4 * time.Second
		f := startFleet(t, interval)
		f.sleepUntil(15 * time.Second)
		f.slowDown()

		// The slowdown has ended at 45 s, and the slots must be complete again within 30 s.
		f.sleepUntil(84 * time.Second)
		for slot := 72 * time.Second; slot <= 80*time.Second; slot += interval {
			f.wantEachRanOnce(slot)
		}
	})
}

func TestNewFleetLimitsItsFirstClaims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startFleet(t, time.Minute)
		f.sleepUntil(30 * time.Second)
		f.setCost(4 * usualCost)

		f.sleepUntil(110 * time.Second)
		f.wantEachRanOnce(time.Minute)
		claims := float64(f.claims.Load()) / jobs
		t.Logf("%.1f claims per run", claims)
		if claims > 12 {
			t.Errorf("%d new instances sent %.1f claims per run; want at most 12", instances, claims)
		}
	})
}
