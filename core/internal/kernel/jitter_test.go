package kernel

import (
	"math"
	"math/rand/v2"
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
	for _, jitter := range []time.Duration{testJitter, 5 * time.Second, 25 * time.Second, time.Hour} {
		t.Run(jitter.String(), func(t *testing.T) { checkDelaysAreUniform(t, jitter) })
	}
}

func checkDelaysAreUniform(t *testing.T, jitter time.Duration) {
	const want = 1000
	const tolerance = 185 // six standard deviations

	random := newRandom(t)
	seed := random.Uint64()
	var drawn [20]int
	for i := range int64(len(drawn) * want) {
		delay := Jitter(random, seed, i*minuteMs, jitter)
		drawn[delay*time.Duration(len(drawn))/jitter]++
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

func TestNeighbouringSlotsShareBatches(t *testing.T) {
	const seconds = 60

	random := newRandom(t)
	seed := random.Uint64()
	calls := map[int64]bool{}
	for slot := int64(0); slot < seconds*1000; slot += 1000 {
		for range 200 {
			calls[ClaimTime(slot, NoSlot, Jitter(random, seed, slot, testJitter))] = true
		}
	}

	if want := 3*seconds + 2; len(calls) != want {
		t.Errorf("a slot in each of %d seconds takes %d calls, want %d", seconds, len(calls), want)
	}
}

// distinctDelays returns the delays, in order, that one instance draws for many jobs of one slot.
func distinctDelays(random *rand.Rand, jitter time.Duration, jobs int) []time.Duration {
	seed := random.Uint64()
	delays := make([]time.Duration, jobs)
	for i := range delays {
		delays[i] = Jitter(random, seed, minuteMs, jitter)
	}

	slices.Sort(delays)
	return slices.Compact(delays)
}

func TestBatchesGrowWithTheJitter(t *testing.T) {
	for _, tt := range []struct {
		jitter      time.Duration
		wantBatches int
		wantSpreads bool
	}{
		{250 * time.Millisecond, 5, false},
		{testJitter, 5, false},
		{4*time.Second - 1, 5, false},
		{4 * time.Second, 10, true},
		{25 * time.Second, 60, true},
		{5 * time.Minute, 750, true},
	} {
		if got := len(distinctDelays(newRandom(t), tt.jitter, 100*tt.wantBatches)); got != tt.wantBatches {
			t.Errorf("a jitter of %v has %d batches, want %d", tt.jitter, got, tt.wantBatches)
		}
		if got := SpreadsRuns(tt.jitter); got != tt.wantSpreads {
			t.Errorf("SpreadsRuns(%v) = %t, want %t", tt.jitter, got, tt.wantSpreads)
		}
	}
}

func TestBatchesCoverAnyJitter(t *testing.T) {
	const maxGap = 2 * time.Second // two adjacent batches of the widest step

	random := newRandom(t)
	for range 50 {
		jitter := time.Second + drawDuration(random, 2*time.Minute)
		previous := time.Duration(0)
		for _, delay := range append(distinctDelays(random, jitter, 30_000), jitter) {
			if delay-previous > maxGap {
				t.Fatalf("a jitter of %v has no batch from %v to %v, want one every %v", jitter, previous, delay, maxGap)
			}
			previous = delay
		}
	}
}

func TestLongestJitterDoesNotOverflow(t *testing.T) {
	for _, delay := range distinctDelays(newRandom(t), math.MaxInt64, 1000) {
		if delay < 0 {
			t.Fatalf("Jitter = %v, want no negative delay", delay)
		}
	}
}

func TestInstancesShareTheJobsOfASlot(t *testing.T) {
	for _, jitter := range []time.Duration{testJitter, 25 * time.Second} {
		t.Run(jitter.String(), func(t *testing.T) { checkInstancesShareJobs(t, jitter) })
	}
}

func checkInstancesShareJobs(t *testing.T, jitter time.Duration) {
	const jobs, slots = 100, 300
	const slotTolerance, totalTolerance = 30, 600 // about six standard deviations

	random := newRandom(t)
	var total [3]int
	for slot := range int64(slots) {
		var won [len(total)]int
		for range jobs {
			var delays []time.Duration
			for instance := range uint64(len(total)) {
				delays = append(delays, Jitter(random, instance, slot*minuteMs, jitter))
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
