package lifetest

import (
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

var (
	livesFlag = flag.Int("lives", 0, "play this many fresh lives in TestRandomLives, instead of the fixed ones")
	lifeFlag  = flag.String("life", "", "the steps that TestOneLife plays")
)

// exampleSeed fixes the jitter of the lives that are written out.
const exampleSeed = 1

func TestMain(m *testing.M) {
	// A life is sequential and short-lived, so more threads and collections only cost CPU time.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400)
	m.Run()
}

func TestRandomLives(t *testing.T) {
	// Only -lives draws fresh seeds, because about one fresh life in a thousand finds another rare case.
	lives := 100
	first := uint64(1)
	switch {
	case *livesFlag > 0:
		lives = *livesFlag
		first = inconclusive.Seed()
	case tier.IsReduced():
		lives = 35
	}
	t.Logf("%d lives from seed %d", lives, first)

	exempted := map[string]int{}
	for seed := first; seed < first+uint64(lives); seed++ {
		for name := range checkLife(t, seed, generateLife(seed)).exempted {
			exempted[name]++
		}
	}
	for _, e := range exemptions {
		t.Logf("lives with the exemption %q: %d", e.name, exempted[e.name])
	}
}

// TestNamedLives plays the lives that a few random ones are unlikely to include.
func TestNamedLives(t *testing.T) {
	lives := []struct{ name, steps string }{
		{"the example of the package comment", "every 5m, takes 70s, fail, up, wait 5m, succeed, wait 6m, down, wait 20m"},
		{"a failed job runs again on a claim-only store", "claim-only, every 5m, takes 70s, fail, up, wait 20m"},
		{"many overlapping runs time out", "every 1m, timeout 30m, overlap, hang, up, wait 40m"},
		{"Start moves past the last run", "every 20m, up, wait 30m, start 40m, reload, down, wait 90m"},
		{"a run is taken over during a change of schedule", "every 1m, up, wait 3m, takes 12m, every 1h, deploy 1m, wait 20m, down, wait 70m"},
		{"a slot is missed after a long pause", "up, wait 20m, down, pause 200h, skip 199h, wait 150m"},
		{"a forgotten job returns", "up, wait 20m, remove, forget, wait 80m, reload, wait 10m, down, wait 80m"},
	}
	for _, life := range lives {
		t.Run(life.name, func(t *testing.T) {
			for name := range checkLife(t, exampleSeed, parseLife(life.steps)).exempted {
				t.Errorf("the life needs the exemption %q, want none", name)
			}
		})
	}
}

func TestExemptionsAreNeeded(t *testing.T) {
	for _, e := range exemptions {
		t.Run(e.name, func(t *testing.T) {
			if !checkLife(t, exampleSeed, parseLife(e.example)).exempted[e.name] {
				t.Errorf("the life %q does not need the exemption; delete the exemption if the case is fixed", e.example)
			}
		})
	}
}

func TestSeedRepeatsLife(t *testing.T) {
	steps := parseLife("every 1m, takes 70s, up, up, wait 5m, every 5m, canary 3m, wait 9m, crash, wait 9m, down, wait 15m")
	trace := func(seed uint64) string { return strings.Join(play(t, seed, steps).trace, "\n") }

	first := trace(1)
	if again := trace(1); again != first {
		t.Errorf("the same seed gave two traces:\n%s\n\nand:\n%s", first, again)
	}
	if trace(2) == first {
		t.Error("another seed gave the same trace, want another jitter")
	}
}

func TestOneLife(t *testing.T) {
	if *lifeFlag == "" {
		t.Skip("plays only the steps of -life")
	}

	seed := inconclusive.Seed()
	result := play(t, seed, parseLife(*lifeFlag))
	t.Logf("seed %d:\n%s", seed, strings.Join(result.trace, "\n"))
	if result.disagreement != nil {
		t.Error(result.disagreement)
	}
}

// checkLife plays a life. If the life has a disagreement, checkLife reports a shrunk life.
func checkLife(t *testing.T, seed uint64, steps []string) outcome {
	t.Helper()
	result := play(t, seed, steps)
	if result.disagreement != nil {
		command := fmt.Sprintf("%s=%d go test ./status/internal/lifetest -run TestOneLife -life '%s'",
			inconclusive.SeedVariable, seed, formatLife(shrink(t, seed, result)))
		t.Errorf("%s. To trace the shrunk life:\n%s", result.disagreement, command)
	}
	return result
}

// shrink drops each step without which the life has the same disagreement.
func shrink(t *testing.T, seed uint64, original outcome) []string {
	steps := original.played
	for i := len(steps) - 1; i >= 0; i = min(i, len(steps)) - 1 {
		shorter := play(t, seed, slices.Delete(slices.Clone(steps), i, i+1))
		if shorter.disagreement != nil && *shorter.disagreement == *original.disagreement {
			steps = shorter.played
		}
	}
	return steps
}
