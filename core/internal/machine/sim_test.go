package machine

import (
	"flag"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// The simulation runs many seeds. Each seed describes a fleet of three to five instances that runs
// for eight simulated hours under injected faults. See simWorld for the mechanism, sim_rules_test.go for
// the invariants, planForSeed for the meaning of a seed, and simCases for the hand-written
// scenarios.
//
//	go test ./core/internal/machine -run TestSimulation$ -v              print the coverage counters
//	go test ./core/internal/machine -run TestSimulation$ -sim.seeds=1000 -sim.first=200
//	go test ./core/internal/machine -run TestSimulation$ -sim.hours=168
//	go test ./core/internal/machine -run TestSimulation$ -sim.seed=17    run one seed, with a trace if it fails
//	go test ./core/internal/machine -run TestSimulation$ -sim.replay="seed=17 for=3h without=crash jobs=job1"
//	go test ./core/internal/machine -run TestSimulation$ -sim.seed=17 -sim.long
//
// A failing seed is shrunk and its trace is printed, together with a -sim.replay line that can be
// added to testdata/simulations as a regression test. TestSimulationStoreFaults and TestMutants
// verify that the simulation detects bugs in the store and in the machine. TestSimulationSearch
// runs fresh seeds, of which a few are expected to fail.
var (
	simSeeds       = flag.Int("sim.seeds", 200, "number of seeds to simulate")
	simFirst       = flag.Uint64("sim.first", 0, "first seed to simulate")
	simHours       = flag.Float64("sim.hours", 8, "simulated hours per seed")
	simSeed        = flag.Int64("sim.seed", -1, "simulate this seed only")
	simReplayLine  = flag.String("sim.replay", "", "replay the shrunk simulation that a failing seed printed")
	simOnlyControl = flag.Bool("sim.control", false, "skip the seeds without operator control")
	simScreen      = flag.String("sim.screen", "", `"only" skips the seeds that do not screen; with "off", no seed screens`)
	simRetry       = flag.String("sim.retry", "", `"only" skips the seeds without RetryFor; with "off", no seed has it`)
	simClose       = flag.String("sim.close", "", `"only" skips the seeds without closures; with "off", no seed has them`)
	simLong        = flag.Bool("sim.long", false, "print the unfiltered trace of a failure")
)

// TestSimulation checks the invariants for each seed and logs the coverage counters.
func TestSimulation(t *testing.T) {
	length := time.Duration(*simHours * float64(time.Hour))
	if *simSeed >= 0 || *simReplayLine != "" {
		r := simReplay{seed: uint64(*simSeed), length: length}
		var err error
		if *simReplayLine != "" {
			r, err = parseReplay(*simReplayLine)
		}
		if err != nil {
			t.Fatal(err)
		}

		w := simulate(r.plan())
		if w.violation == nil {
			t.Logf("no invariant was violated\n%v", w.coverage)
			return
		}
		if *simLong {
			t.Fatal(w.report())
		}

		r, story := r.shrink()
		t.Fatalf("shrunk to -sim.replay=%q\n%s", r, story)
	}

	seeds := *simSeeds
	if raceDetector { // a simulation has one goroutine, so a few seeds show that seeds share no state
		seeds = min(seeds, 4)
	} else if tier.IsReduced() {
		seeds = min(seeds, 16)
	}

	began := time.Now()
	var total simCoverage
	var mu sync.Mutex
	forEachSeed(seeds, func(seed uint64) bool {
		seed += *simFirst
		if isSeedFilteredOut(seed) {
			return true
		}

		r := simReplay{seed: seed, length: length}
		w := simulate(r.plan())

		mu.Lock()
		defer mu.Unlock()
		total.add(w.coverage)
		if w.violation == nil {
			return true
		}

		if *mutantOn >= 0 {
			t.Errorf("seed %d breaks %q", seed, w.violation.rule)
			return w.violation.rule != mutantRule()
		}
		r, story := r.shrink()
		t.Errorf("seed %d, shrunk to -sim.replay=%q\n%s", seed, r, story)
		return false
	})
	if t.Failed() {
		return
	}

	t.Logf("%d seeds of %v in %v\n%v", seeds, length, time.Since(began).Round(time.Millisecond), &total)
	isUnfiltered := !*simOnlyControl && *simScreen == "" && *simRetry == "" && *simClose == ""
	if missing := total.missing(); len(missing) > 0 && seeds >= 200 && isUnfiltered {
		t.Errorf("no seed covered these situations: %v", missing)
	}
}

// isSeedFilteredOut reports whether -sim.control, -sim.screen, -sim.retry or -sim.close excludes the seed.
func isSeedFilteredOut(seed uint64) bool {
	lacksControl := *simOnlyControl && !seedHasControl(seed)
	lacksScreening := *simScreen == "only" && !seedScreens(seed)
	lacksRetries := *simRetry == "only" && !seedRetries(seed)
	lacksClosures := *simClose == "only" && !seedCloses(seed)
	return lacksControl || lacksScreening || lacksRetries || lacksClosures
}

// TestSimulationIsDeterministic runs each seed twice and compares the traces. Failures must be
// reproducible, so the machine must not depend on map iteration order.
func TestSimulationIsDeterministic(t *testing.T) {
	if raceDetector {
		t.Skip("a simulation has one goroutine, so the race detector only slows it")
	}

	seeds := *simSeeds
	if tier.IsReduced() {
		seeds = min(seeds, 16)
	}

	forEachSeed(seeds, func(seed uint64) bool {
		r := simReplay{seed: seed, length: time.Hour}
		first, second := simulate(r.plan()), simulate(r.plan())
		if first.trace.hash != second.trace.hash || *first.coverage != *second.coverage {
			t.Errorf("seed %d produced two different traces, with %d and %d events", seed, first.coverage.Events, second.coverage.Events)
			return false
		}
		return true
	})
}

// forEachSeed calls do for the seeds 0 to n-1, on all CPUs, until a call returns false.
func forEachSeed(n int, do func(seed uint64) bool) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // a simulation allocates a lot but has a small live heap

	var next atomic.Int64
	var stop atomic.Bool
	var wg sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for !stop.Load() {
				seed := next.Add(1) - 1
				if seed >= int64(n) {
					return
				}
				if !do(uint64(seed)) {
					stop.Store(true)
				}
			}
		})
	}
	wg.Wait()
}
