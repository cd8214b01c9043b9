package storekit

import (
	"testing"
	"time"
)

func TestRestartDelay(t *testing.T) {
	b := breaker{restartPolicy: defaultPolicy}
	if delay := b.restartDelay(0); delay != 0 {
		t.Errorf("delay after the first exit: %v; want none", delay)
	}

	for n := 1; n < 100; n++ {
		full := b.maxDelay
		if n < 10 { // 100 ms, 200 ms, … 25.6 s, 30 s
			full = b.minDelay << (n - 1)
		}
		for range 20 {
			if delay := b.restartDelay(n); delay < full/2 || delay > full {
				t.Errorf("after %d failures: %v; want %v to %v", n, delay, full/2, full)
			}
		}
	}
}

func TestBreaker(t *testing.T) {
	b := breaker{restartPolicy: defaultPolicy}
	const early, late = 5 * time.Second, 15 * time.Second
	for i, step := range []struct {
		ran      time.Duration
		failures int
		atOnce   bool
		broken   bool
	}{
		{late, 1, true, false},   // a healthy plugin exits: immediate restart
		{early, 2, false, false}, // it exits again soon
		{0, 3, false, false},     // it can't be started
		{0, 4, false, false},
		{early, 5, false, true}, // the breaker opens
		{0, 6, false, true},     // a trial that fails
		{early, 7, false, true}, // a trial that runs only briefly
		{late, 1, true, false},  // a trial that runs long enough resets the count
		{early, 2, false, false},
	} {
		pause := b.recordFailure(step.ran)
		if b.failures != step.failures || (pause == 0) != step.atOnce || b.broken() != step.broken {
			t.Errorf("step %d: %d failures, delay %v, breaker open %v; want %+v", i, b.failures, pause, b.broken(), step)
		}
	}
}
