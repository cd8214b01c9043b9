package kernel

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestLatenessBoundaries(t *testing.T) {
	const slot = 1_000_000
	for _, tt := range []struct {
		ageMs       int64
		want        Lateness
		hasTimeLeft bool
	}{
		{-1, Claimable, true},
		{59_999, Claimable, true},
		{60_000, Claimable, false},
		{60_001, Startable, false},
		{70_000, Startable, false},
		{70_001, InDoubt, false},
		{80_000, InDoubt, false},
		{80_001, Expired, false},
	} {
		now := slot + tt.ageMs
		if got := LatenessAt(now, slot, time.Minute); got != tt.want {
			t.Errorf("LatenessAt after %d ms = %d, want %d", tt.ageMs, got, tt.want)
		}
		if got := HasTimeLeft(Elapsed(now, slot), time.Minute); got != tt.hasTimeLeft {
			t.Errorf("HasTimeLeft after %d ms = %v, want %v", tt.ageMs, got, tt.hasTimeLeft)
		}
	}
}

func TestClaimDeadline(t *testing.T) {
	for _, tt := range []struct {
		name            string
		following, want int64
	}{
		{"the limit comes first", 300_000, 61_000},
		{"the following slot comes first", 11_000, 11_000},
		{"the last slot", NoSlot, 61_000},
	} {
		if got := ClaimDeadline(1000, tt.following, time.Minute); got != tt.want {
			t.Errorf("%s: ClaimDeadline = %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestLatenessOnlyIncreases(t *testing.T) {
	random := newRandom(t)
	for range 1000 {
		slot := store.MinSlot + random.Int64N(store.MaxSlot-store.MinSlot)
		limit := drawDuration(random, 2*time.Minute)

		times := []int64{math.MinInt64, Never}
		for range 50 {
			times = append(times, slot+random.Int64N(3*minuteMs), int64(random.Uint64()))
		}
		slices.Sort(times)

		previous := Claimable
		for _, now := range times {
			lateness := LatenessAt(now, slot, limit)
			if lateness < previous {
				t.Fatalf("slot %d with limit %v: lateness fell from %d to %d at %d", slot, limit, previous, lateness, now)
			}
			previous = lateness
		}
	}
}
