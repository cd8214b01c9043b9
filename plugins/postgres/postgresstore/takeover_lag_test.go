package postgresstore

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/internal/base/wait"
)

func TestLaggingStandbyDelaysTakeoversOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lag standbyLag
		succeeds := func(takes time.Duration) bool {
			ctx, done := lag.limit(t.Context())
			defer done()
			return wait.For(ctx, takes) == nil
		}

		const slow = 5 * time.Second
		for start := time.Now(); time.Since(start) < maxQuickPeriod; {
			if succeeds(slow) {
				t.Fatalf("a slow wait succeeded %v after the first, want a failure", time.Since(start))
			}
		}
		for range 3 {
			if !succeeds(slow) {
				t.Fatal("a slow wait failed although the standby has lagged for a while, want a success")
			}
		}

		if !succeeds(time.Millisecond) {
			t.Fatal("a quick wait failed")
		}
		if succeeds(slow) {
			t.Error("the first slow wait after a recovery succeeded, want a failure")
		}
	})
}
