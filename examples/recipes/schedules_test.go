package recipes

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// TestThreeInstances runs an hourly job on three instances for a day of virtual time.
func TestThreeInstances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int32
		job := core.Job{
			Name:     "report",
			Schedule: core.Every(time.Hour),
			Handler:  func(context.Context, core.Run) error { runs.Add(1); return nil },
		}
		// Virtual time starts at 00:00, so the slots are 00:00 (caught up) to 23:00.
		serve(t, coretest.NewStore(store.KindLease), 3, 23*time.Hour+30*time.Minute, job)
		if got := runs.Load(); got != 24 {
			t.Errorf("got %d runs, want 24", got)
		}
	})
}

// A job with a single slot runs once, unless the slot is too old for the default catch-up.
func TestOnce(t *testing.T) {
	for offset, want := range map[time.Duration]int32{time.Hour: 1, -time.Minute: 1, -time.Hour: 0} {
		synctest.Test(t, func(t *testing.T) {
			var runs atomic.Int32
			job := core.Job{
				Name:     "launch",
				Schedule: core.At(time.Now().Add(offset)),
				Handler:  func(context.Context, core.Run) error { runs.Add(1); return nil },
			}
			mem := coretest.NewStore(store.KindLease)
			serve(t, mem, 3, time.Minute, job)
			serve(t, mem, 3, 2*time.Hour, job) // a restart must not repeat the run
			if got := runs.Load(); got != want {
				t.Errorf("slot %v after the start: got %d runs, want %d", offset, got, want)
			}
		})
	}
}
