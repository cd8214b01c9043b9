package scenarios

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestPlaysStartOneIntervalApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var starts stagger
		// The second round checks that an idle period does not allow a burst.
		for range 2 {
			began := time.Now()
			delays := make(chan time.Duration)
			for range 3 {
				go func() {
					starts.await(t.Context())
					delays <- time.Since(began)
				}()
			}

			got := []time.Duration{<-delays, <-delays, <-delays}
			if want := []time.Duration{0, startInterval, 2 * startInterval}; !slices.Equal(got, want) {
				t.Errorf("the plays started after %v; want %v", got, want)
			}
			time.Sleep(time.Minute)
		}
	})
}
