package recipes

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestRunOnEveryInstance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(30 * time.Second) // start between two slots
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()

		var instances [3]recorder
		var running sync.WaitGroup
		for i := range instances {
			running.Go(func() {
				if err := runOnEveryInstance(ctx, instances[i].handler(time.Second)); err != nil {
					t.Error(err)
				}
			})
		}
		running.Wait()

		for i := range instances {
			if got := len(instances[i].runs); got != 5 {
				t.Errorf("runs of instance %d = %d, want 5", i, got)
			}
		}
	})
}
