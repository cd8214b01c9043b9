package kernel

import (
	"math"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestSinceUsesTheClockThatAdvancedMore(t *testing.T) {
	start := clocks(10*time.Second, 5*time.Second)
	for _, tt := range []struct {
		name string
		now  Instant
		want time.Duration
	}{
		{"both clocks advanced", clocks(15*time.Second, 10*time.Second), 5 * time.Second},
		{"the host was suspended", clocks(50*time.Second, 6*time.Second), 40 * time.Second},
		{"the wall clock was set back", clocks(5*time.Second, 12*time.Second), 7 * time.Second},
		{"an earlier instant", at(0), 0},
	} {
		if got := tt.now.Since(start); got != tt.want {
			t.Errorf("%s: Since = %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestMillisRoundsDown(t *testing.T) {
	for wall, want := range map[time.Duration]int64{0: 0, 999_999: 0, 1_000_000: 1, -1: -1, -1_000_000: -1, -1_000_001: -2} {
		if got := at(wall).Millis(); got != want {
			t.Errorf("Millis of %d ns = %d, want %d", wall, got, want)
		}
	}
}

func TestElapsedSaturates(t *testing.T) {
	const maxElapsed = math.MaxInt64 / 1_000_000 * time.Millisecond
	for _, tt := range []struct {
		now, slot int64
		want      time.Duration
	}{
		{1500, 500, time.Second},
		{500, 1500, -time.Second},
		{0, store.MinSlot, maxElapsed},
		{store.MinSlot, store.MaxSlot, -maxElapsed},
		{Never, -1, maxElapsed},
		{-1, Never, -maxElapsed},
		{math.MinInt64, math.MaxInt64, -maxElapsed},
		{math.MaxInt64, math.MinInt64, maxElapsed},
		{Never, Never, 0},
	} {
		if got := Elapsed(tt.now, tt.slot); got != tt.want {
			t.Errorf("Elapsed(%d, %d) = %v, want %v", tt.now, tt.slot, got, tt.want)
		}
	}
}
