package operator

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// callAll makes 1,000 calls in batches, as a marker does. It returns the total time and that of the slowest call.
func callAll(t *testing.T, call func() bool) (total, slowest time.Duration) {
	t.Helper()
	const n = 1000
	times := make([]time.Duration, n)
	start := time.Now()

	var w window
	for batch := range slices.Chunk(times, markBatch) {
		w.forEach(len(batch), func(i int) bool {
			sent := time.Now()
			defer func() { batch[i] = time.Since(sent) }()
			return call()
		})
	}

	if i := slices.Index(times, 0); i >= 0 {
		t.Fatalf("call %d has not returned", i)
	}
	return time.Since(start), slices.Max(times)
}

func TestWindowWidensOnlyIfCallsSucceedQuickly(t *testing.T) {
	const narrow = 65 // waves of minWindow calls
	for name, c := range map[string]struct {
		callTime  time.Duration
		succeeds  bool
		wantWaves time.Duration
	}{
		"quick":   {quickCall, true, 8},
		"slow":    {2 * quickCall, true, narrow},
		"failing": {quickCall, false, narrow},
	} {
		synctest.Test(t, func(t *testing.T) {
			total, _ := callAll(t, func() bool {
				time.Sleep(c.callTime)
				return c.succeeds
			})
			if waves := total / c.callTime; waves != c.wantWaves {
				t.Errorf("%s calls took %d waves, want %d", name, waves, c.wantWaves)
			}
		})
	}
}

func TestWindowKeepsTheQueueForConnectionsShort(t *testing.T) {
	for roundTrip := 5 * time.Millisecond; roundTrip <= 100*time.Millisecond; roundTrip += 5 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			connections := make(chan struct{}, 2)
			_, slowest := callAll(t, func() bool {
				connections <- struct{}{}
				time.Sleep(roundTrip)
				<-connections
				return true
			})
			if slowest > 1500*time.Millisecond {
				t.Errorf("at a round trip of %v, a call took %v; want at most 1.5s, well below the timeout of Redis", roundTrip, slowest)
			}
		})
	}
}
