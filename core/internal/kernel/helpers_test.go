package kernel

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/monotonic"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
)

// newRandom returns the source of a property test, and logs how to repeat it.
func newRandom(t *testing.T) *rand.Rand {
	seed := inconclusive.Seed()
	t.Logf("repeat with %s=%d", inconclusive.SeedVariable, seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// drawDuration returns a duration in [0, limit).
func drawDuration(random *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(limit)))
}

// clocks returns the instant at which the two clocks have the given readings.
func clocks(wall, mono time.Duration) Instant {
	return Instant{Wall: int64(wall), Mono: monotonic.Time(mono)}
}

// at returns the instant at which both clocks read d.
func at(d time.Duration) Instant { return clocks(d, d) }
