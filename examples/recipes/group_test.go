package recipes

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// TestHeavyScheduler checks that three heavy jobs run one at a time on each instance, and do not
// delay a job of the main scheduler.
func TestHeavyScheduler(t *testing.T) {
	for _, instances := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			mem := coretest.NewStore(store.KindLease)
			var heavy, light recorder
			for range instances {
				s, err := heavyScheduler(mem)
				must(t, err)
				for _, name := range []string{"backup", "export", "reindex"} {
					must(t, s.Add(core.Job{Name: name, Schedule: core.Every(day), Handler: heavy.handler(time.Hour)}))
				}
				start(t, s)
				start(t, newScheduler(t, mem), core.Job{Name: "mail", Schedule: core.Every(time.Hour), Handler: light.handler(time.Second)})
			}

			synctest.Sleep(210 * time.Minute) // until 03:30: three heavy runs in a row, and four hourly slots
			if len(heavy.runs) != 3 || heavy.peak != instances || len(light.runs) != 4 {
				t.Errorf("%d instances: got %d heavy runs, %d at a time, and %d light runs; want 3, %d and 4",
					instances, len(heavy.runs), heavy.peak, len(light.runs), instances)
			}
		})
	}
}
