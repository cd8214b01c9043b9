package recipes

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// TestDailyExportOutlastsOutages has no instance until 02:00, and a receiver that is down until 04:00.
func TestDailyExportOutlastsOutages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		midnight := time.Now()
		var exported []time.Time
		job := dailyExport(func(_ context.Context, run core.Run) error {
			if time.Since(midnight) < 4*time.Hour {
				return errors.New("the receiver is down")
			}
			exported = append(exported, run.ScheduledAt)
			return nil
		})

		time.Sleep(2 * time.Hour)
		serve(t, coretest.NewStore(store.KindLease), 3, 5*time.Hour, job)

		if len(exported) != 1 {
			t.Fatalf("exported the slots %v, want one", exported)
		}
		if !exported[0].Equal(midnight) {
			t.Errorf("exported the slot %v, want %v", exported[0], midnight)
		}
	})
}
