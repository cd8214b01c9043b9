package kernel

import (
	"math"
	"slices"
	"testing"
	"time"
)

const (
	testJitter = 2 * time.Second
	minuteMs   = 60_000
)

func TestClaimTime(t *testing.T) {
	for _, tt := range []struct {
		name            string
		slot, following int64
		delay           time.Duration
		want            int64
	}{
		{"ordinary", 1000, 61_000, time.Second, int64(2 * time.Second)},
		{"the last slot", 1000, NoSlot, time.Hour, int64(time.Hour + time.Second)},
		{"a short gap", 1000, 3000, time.Minute, int64(2*time.Second - 1)},
		{"overflow", LastSlot, NoSlot, 48 * time.Hour, Never},
	} {
		if got := ClaimTime(tt.slot, tt.following, tt.delay); got != tt.want {
			t.Errorf("%s: ClaimTime = %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestTinyJitterIsNoDelay(t *testing.T) {
	for _, jitter := range []time.Duration{0, 1, jitterParts - 1} {
		if got := Jitter(newRandom(t), 1, minuteMs, jitter); got != 0 {
			t.Errorf("Jitter(%v) = %v, want 0", jitter, got)
		}
	}
}

func TestDelayStaysWithinItsSlot(t *testing.T) {
	random := newRandom(t)
	for range 10_000 {
		slot := random.Int64N(LastSlot / 2)
		following := slot + 1 + random.Int64N(60*minuteMs)
		jitter := 1 + drawDuration(random, time.Hour)

		delay := Jitter(random, random.Uint64(), slot, jitter)
		if delay < 0 || delay >= jitter {
			t.Fatalf("Jitter = %v, want a delay in [0, %v)", delay, jitter)
		}

		claimedAt := Instant{Wall: ClaimTime(slot, following, delay)}.Millis()
		if claimedAt < slot || claimedAt >= following {
			t.Fatalf("claimed at %d, want a time in [%d, %d)", claimedAt, slot, following)
		}
	}
}

func TestDelaysAreUniform(t *testing.T) {
	const want = 1000
	const tolerance = 185 // six standard deviations

	random := newRandom(t)
	seed := random.Uint64()
	var drawn [20]int
	for i := range int64(len(drawn) * want) {
		delay := Jitter(random, seed, i*minuteMs, testJitter)
		drawn[delay*time.Duration(len(drawn))/testJitter]++
	}

	if slices.Min(drawn[:]) < want-tolerance || slices.Max(drawn[:]) > want+tolerance {
		t.Errorf("delays by twentieths of the jitter = %v, want about %d each", drawn, want)
	}
}

func TestClaimsOfASlotFormFiveBatches(t *testing.T) {
	random := newRandom(t)
	instanceOf := map[time.Duration]uint64{}
	for instance := range uint64(3) {
		before := len(instanceOf)
		for range 1000 {
			delay := Jitter(random, instance, minuteMs, testJitter)
			if other, taken := instanceOf[delay]; taken && other != instance {
				t.Fatalf("instances %d and %d both claim after %v", other, instance, delay)
			}
			instanceOf[delay] = instance
		}

		if batches := len(instanceOf) - before; batches != 5 {
			t.Errorf("instance %d sends 1000 claims in %d batches, want 5", instance, batches)
		}
	}
}

func TestInstancesShareTheJobsOfASlot(t *testing.T) {
	const jobs, slots = 100, 300
	const slotTolerance, totalTolerance = 30, 600 // about six standard deviations

	random := newRandom(t)
	var total [3]int
	for slot := range int64(slots) {
		var won [len(total)]int
		for range jobs {
			var delays []time.Duration
			for instance := range uint64(len(total)) {
				delays = append(delays, Jitter(random, instance, slot*minuteMs, testJitter))
			}
			won[slices.Index(delays, slices.Min(delays))]++
		}

		for instance, n := range won {
			total[instance] += n
			if math.Abs(float64(n-jobs/3)) > slotTolerance {
				t.Errorf("slot %d: jobs won by each instance = %v, want about a third each", slot, won)
			}
		}
	}

	for _, n := range total {
		if math.Abs(float64(n-jobs*slots/3)) > totalTolerance {
			t.Errorf("jobs won by each instance = %v, want about a third each", total)
		}
	}
}

func TestBatchesOfOneSlotHaveDifferentDelays(t *testing.T) {
	const seed, slot = 1, 1000
	first := BatchDelay(seed, slot, 0, 0, time.Second)
	second := BatchDelay(seed, slot, 1, 0, time.Second)
	if first == second {
		t.Errorf("batches 0 and 1 both have the delay %v, want different ones", first)
	}
}
