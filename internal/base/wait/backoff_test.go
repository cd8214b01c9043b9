package wait

import (
	"maps"
	"math"
	"testing"
	"time"
)

func TestDelayDoublesUpToLimit(t *testing.T) {
	for n, want := range map[int]time.Duration{-1: 3, 0: 3, 1: 6, 3: 24, 4: 25, 63: 25, math.MaxInt: 25} {
		if got := Backoff(3, 25, n); got != want {
			t.Errorf("Backoff(3, 25, %d) = %d, want %d", n, got, want)
		}
	}
}

func TestNextDoublesUpToLimit(t *testing.T) {
	for d, want := range map[time.Duration]time.Duration{1: 2, 12: 24, 13: 25, 25: 25, math.MaxInt64: 25} {
		if got := NextBackoff(d, 25); got != want {
			t.Errorf("NextBackoff(%d, 25) = %d, want %d", d, got, want)
		}
	}
}

func TestJitterCoversUpperHalf(t *testing.T) {
	seen := map[time.Duration]bool{}
	for range 1000 {
		seen[Jitter(4)] = true
	}

	if want := map[time.Duration]bool{2: true, 3: true, 4: true}; !maps.Equal(seen, want) {
		t.Errorf("Jitter(4) returned %v, want 2, 3 and 4", seen)
	}
}
