package lifetest

import (
	"flag"
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

var (
	livesFlag    = flag.Int("lives", 0, "play this many fresh lives in TestRandomLives, instead of the fixed ones")
	examplesFlag = flag.Int("examples", 1, "how many lives of each kind of disagreement TestRandomLives shrinks")
	lifeFlag     = flag.String("life", "", "the steps that TestOneLife plays")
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
	// Only -lives draws fresh seeds, because a long search still finds another rare case now and then.
	lives := 90
	first := uint64(1)
	switch {
	case *livesFlag > 0:
		lives = *livesFlag
		first = inconclusive.Seed()
	case tier.IsReduced():
		lives = 30
	}
	t.Logf("%d lives from seed %d", lives, first)

	failed := 0
	exempted := map[string]int{}
	examples := map[string][]example{}
	for seed := first; seed < first+uint64(lives); seed++ {
		result := play(t, seed, generateLife(seed))
		for name := range result.exempted {
			exempted[name]++
		}
		for kind, steps := range result.disagreements {
			examples[kind] = append(examples[kind], example{seed, steps})
		}
		if len(result.disagreements) > 0 {
			failed++
		}
	}

	t.Logf("lives with a disagreement: %d", failed)
	for _, kind := range slices.Sorted(maps.Keys(examples)) {
		found := examples[kind]
		slices.SortStableFunc(found, func(a, b example) int { return len(a.steps) - len(b.steps) })
		t.Errorf("%d lives: %s", len(found), kind)
		for _, e := range found[:min(len(found), *examplesFlag)] {
			t.Log(e.shrink(t, kind))
		}
	}
	for _, e := range exemptions {
		t.Logf("lives with the exemption %q: %d", e.name, exempted[e.name])
	}
}

// TestNamedLives plays the lives that a few random ones are unlikely to include.
func TestNamedLives(t *testing.T) {
	lives := []struct{ name, steps string }{
		{"the example of the package comment", "every 20m, takes 3m, up, slot 10s, down, slot 10m, up, wait 15m"},
		{"a job fails, recovers and loses its instances", "every 5m, takes 70s, fail, up, wait 5m, succeed, wait 6m, down, wait 20m"},
		{"a failed job runs again on a claim-only store", "claim-only, every 5m, takes 70s, fail, up, wait 20m"},
		{"many overlapping runs time out", "every 1m, timeout 30m, overlap, hang, up, wait 40m"},
		{"Start moves past the last run", "every 20m, up, wait 30m, start 40m, reload, down, wait 90m"},
		{"a run is taken over during a change of schedule", "every 1m, up, wait 3m, takes 12m, every 1h, deploy 1m, wait 20m, down, wait 70m"},
		{"a slot is missed after a long pause", "up, wait 20m, down, pause 200h, skip 199h, wait 150m"},
		{"a forgotten job returns", "up, wait 20m, remove, forget, wait 80m, reload, wait 10m, down, wait 80m"},

		{"a handed-over run is closed", "every 20m, takes 12m, up, slot 10s, down, slot 100s, close, up, wait 3m"},
		{"a handed-over run is stopped", "every 20m, takes 12m, up, slot 10s, down, slot 100s, stop, up, wait 3m"},
		{"slots are missed before a takeover", "every 20m, takes 3m, up, slot 10s, down, slot 10m, up, wait 5m, slot 2m, rerun-missed, wait 1m"},
		{"slots are missed before a late finish", "every 20m, takes 3m, up, slot 10s, store-down, slot 0s, slot 10m, store-up, wait 2m"},
		{"the holder restarts as the store returns", "every 20m, takes 3m, up, slot 10s, store-down, slot 2m, store-up, down, up, wait 5m"},
		{"a crashed run is stopped", "every 20m, takes 25m, up, slot 100s, blackout, slot 10s, stop, slot 100s, up, slot 100s"},
		{"a crashed run is closed before an overdue slot", "every 3h, takes 3m, catch-up 2h, up, slot 10s, blackout, slot 30m, close, wait 2m, close-slot, up, wait 3m"},
		{"an overdue slot is closed before its alert", "every 5m, takes 3m, up, slot 10s, blackout, slot 2m, close, close-slot, up, wait 2m"},
		{"close is repeated", "every 3h, catch-up 2h, fail, up, slot 100s, down, slot 30m, close, close, up, wait 3m"},
		{"a takeover has a new schedule", "every 24h, takes 3m, up, slot 10s, down, every 6h, wait 8h, up, wait 5m"},
		{"a takeover has a new schedule, whose last slot is within CatchUp", "every 47m, takes 3m, catch-up 1h, up, slot 10s, down, wait 20m, every 1h, up, wait 9m, deploy 1m"},
		{"a run of the old schedule is stopped", "every 1m, takes 12m, up, wait 1m, pause 1h, wait 1m, every 20m, deploy 1m, wait 10m, stop, wait 1m, resume, wait 16m"},
		{"a run of a forgotten job is stopped", "up, wait 1m, hang, wait 70m, down, wait 1m, forget, wait 1m, stop, wait 71m"},
		{"an outage outlasts a run and several slots", "every 5m, takes 1m, up, slot 10s, store-down, wait 22m, store-up, wait 2m"},
		{"a run ends in an outage just before a slot", "every 10m, takes 590s, up, slot 585s, store-down, wait 3m, store-up, wait 2m"},
		{"a pause skips the slot after a missed one", "up, down, slot 9m, pause, slot 100s, resume, wait 10m"},
		{"a manual run follows the only run, a repeat", "up, down, slot 9m, slot 9m, up, rerun-missed, wait 1m, takes 3m, trigger, wait 2m"},
		{"slots are paused before the first of many runs", "every 1m, up, pause 5m, wait 70m"},
		{"a run is stopped while its holder is cut off", "takes 25m, up, slot 100s, cut-one, stop, wait 100s"},
		{"a slot waits for capacity", "every 20m, max-runs, up, slot -10s, busy 3m, wait 6m, slot -10s, busy 15m, wait 18m"},
		{"a one-off job is retried after an outage", "once 12m, retry 1h, fail, up, store-down, slot 20m, store-up, wait 9m, close, wait 20m"},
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
	for kind := range result.disagreements {
		t.Error(kind)
	}
}

// checkLife plays a life, and reports each kind of disagreement with a shrunk life.
func checkLife(t *testing.T, seed uint64, steps []string) outcome {
	t.Helper()
	result := play(t, seed, steps)
	for kind, played := range result.disagreements {
		t.Errorf("%s. To trace the shrunk life:\n%s", kind, example{seed, played}.shrink(t, kind))
	}
	return result
}

// example is a life that has a disagreement.
type example struct {
	seed  uint64
	steps []string
}

// shrink drops each step without which the life has the same kind of disagreement. It returns the command
// that traces the rest.
func (e example) shrink(t *testing.T, kind string) string {
	steps := e.steps
	for i := len(steps) - 1; i >= 0; i = min(i, len(steps)) - 1 {
		shorter := play(t, e.seed, slices.Delete(slices.Clone(steps), i, i+1))
		if played := shorter.disagreements[kind]; played != nil {
			steps = played
		}
	}
	return fmt.Sprintf("%s=%d go test ./status/internal/lifetest -run TestOneLife -life '%s'",
		inconclusive.SeedVariable, e.seed, formatLife(steps))
}
