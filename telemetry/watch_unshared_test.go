package telemetry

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
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/core/unshared"
)

// TestWatchSharedAndUnshared watches an unshared scheduler and a shared one, each with a failing job.
func TestWatchSharedAndUnshared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProbe(t, Config{})
		mem := coretest.NewStore(store.KindLease)
		opts := core.Options{Logger: slog.New(slog.DiscardHandler)}

		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()

		fail := func(context.Context, core.Run) error { return errors.New("no space left") }
		for _, job := range []string{"cache", "mail"} {
			var s *core.Scheduler
			var err error
			if job == "cache" {
				s, err = unshared.New(p.AttachUnshared(opts))
			} else {
				s, err = core.New(p.Attach(mem, opts))
			}
			if err != nil {
				t.Fatal(err)
			}
			if err := s.Add(core.Job{Name: job, Schedule: core.Every(time.Minute), Handler: fail}); err != nil {
				t.Fatal(err)
			}
			running.Go(func() { _ = s.Run(ctx) })
			running.Go(func() { p.Watch(ctx, s) })
		}

		synctest.Sleep(5*time.Minute + 30*time.Second)
		got := p.read(t)
		for series, want := range map[string]float64{
			"anarchon.attention.jobs{anarchon.cause=failed}":                        2,
			"anarchon.job.attention{anarchon.cause=failed,anarchon.job.name=cache}": 1,
			"anarchon.job.attention{anarchon.cause=failed,anarchon.job.name=mail}":  1,
		} {
			if got[series] != want {
				t.Errorf("%s = %v, want %v", series, got[series], want)
			}
		}
		if runs := got["anarchon.runs{anarchon.job.name=cache,anarchon.outcome=failed}"]; runs < 5 {
			t.Errorf("failed runs of the unshared job = %v, want at least 5", runs)
		}
		for series := range got {
			if strings.HasPrefix(series, "anarchon.claims") && strings.Contains(series, "cache") {
				t.Errorf("got %s, want no metrics of the store in memory", series)
			}
		}

		mem.SetDown(true)
		synctest.Sleep(10 * time.Minute)
		lastRead := time.Unix(int64(p.read(t)["anarchon.attention.last_read{}"]), 0)
		if age := time.Since(lastRead); age < 9*time.Minute {
			t.Errorf("age of the last read = %v, want that of the shared store's outage, 10m", age)
		}
		mem.SetDown(false)
	})
}
