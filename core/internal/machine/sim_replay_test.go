package machine

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// simReplay identifies a simulation by its seed, its length, and the parts that are disabled. Its
// text form is a line such as
//
//	seed=17 for=3h12m0s without=crash,skews jobs=job1
type simReplay struct {
	seed    uint64
	length  time.Duration
	without []string // fault kinds, "rates" for network faults, "skews" for clock offsets, "retries" for RetryFor, or "large-batches"
	jobs    []string // the jobs to keep; nil keeps all

	safetyOnly bool // see simPlan.safetyOnly
}

func (r simReplay) String() string {
	s := fmt.Sprintf("seed=%d for=%v", r.seed, r.length)
	if len(r.without) > 0 {
		s += " without=" + strings.Join(r.without, ",")
	}
	if len(r.jobs) > 0 {
		s += " jobs=" + strings.Join(r.jobs, ",")
	}
	if r.safetyOnly {
		s += " safety-only"
	}
	return s
}

func parseReplay(line string) (r simReplay, err error) {
	for word := range strings.FieldsSeq(line) {
		key, value, _ := strings.Cut(word, "=")
		switch key {
		case "seed":
			r.seed, err = strconv.ParseUint(value, 10, 64)
		case "for":
			r.length, err = time.ParseDuration(value)
		case "without":
			r.without = strings.Split(value, ",")
		case "jobs":
			r.jobs = strings.Split(value, ",")
		case "safety-only":
			r.safetyOnly = true
		default:
			err = fmt.Errorf("unknown word %q; known are seed, for, without, jobs, safety-only", key)
		}
		if err != nil {
			return r, err
		}
	}
	return r, nil
}

func (r simReplay) plan() *simPlan {
	p := planForSeed(r.seed, r.length)
	p.safetyOnly = r.safetyOnly
	if seedRetries(r.seed) && !slices.Contains(r.without, "retries") {
		p.addRetries()
	}

	p.faults = slices.DeleteFunc(p.faults, func(f simFaultRate) bool { return slices.Contains(r.without, f.kind) })
	if slices.Contains(r.without, "large-batches") {
		p.largeBatches = false
	}
	if slices.Contains(r.without, "rates") {
		p.rates = simRates{}
	}
	if slices.Contains(r.without, "skews") {
		clear(p.skews)
		p.storeSkew = 0
	}

	if len(r.jobs) > 0 {
		p.jobs = slices.DeleteFunc(p.jobs, func(j simJob) bool { return !slices.Contains(r.jobs, j.name) })
		p.specs = nil
	}
	return p
}

// shrink minimizes a failing simulation. It removes jobs and fault kinds and shortens the length as
// long as the same invariant is still violated. It returns the result and its report.
func (r simReplay) shrink() (simReplay, string) {
	w := simulate(r.plan())
	if w.violation == nil {
		return r, "no invariant was violated"
	}

	rule := w.violation.rule
	try := func(s simReplay) {
		s.length = min(r.length, (time.Duration(w.now) + time.Minute).Round(time.Second))
		plan := s.plan()
		if len(plan.jobs) == 0 {
			return // the only job that was left came with the retries
		}

		if x := simulate(plan); x.violation != nil && x.violation.rule == rule {
			r, w = s, x
		}
	}

	try(r)
	if j := w.violation.job; j != "" {
		s := r
		s.jobs = []string{j}
		try(s)
	}

	parts := []string{"retries", "rates", "skews"}
	for _, f := range w.plan.faults {
		parts = append(parts, f.kind)
	}
	for _, part := range parts {
		s := r
		s.without = append(slices.Clone(r.without), part)
		try(s)
	}

	try(r) // end right after the violation
	return r, w.report()
}

// TestSimulationRegressions replays the simulations that once failed. A replay changes its meaning
// whenever the simulation's use of random numbers changes, so a permanent regression test should be
// a script.
func TestSimulationRegressions(t *testing.T) {
	if testing.Short() || raceDetector {
		t.Skip("simulates hours in one goroutine, which is too slow for -short and the race detector")
	}
	tier.Slow(t, "simulates hours for each case")

	text, err := os.ReadFile("testdata/simulations")
	if err != nil {
		t.Fatal(err)
	}

	played := 0
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		if strings.TrimSpace(line) == "" {
			continue
		}

		r, err := parseReplay(line)
		if err != nil {
			t.Fatalf("parseReplay(%q): %v", line, err)
		}
		if w := simulate(r.plan()); w.violation != nil {
			t.Errorf("replay %v violates an invariant:\n%s", r, w.report())
		}
		played++
	}
	if played == 0 {
		t.Error("testdata/simulations has no replay lines")
	}
}

func TestReplayRoundTrips(t *testing.T) {
	want := simReplay{seed: 17, length: 3*time.Hour + 12*time.Minute, without: []string{"crash", "rates"}, jobs: []string{"job2"}, safetyOnly: true}
	got, err := parseReplay(want.String())
	if err != nil || got.String() != want.String() {
		t.Errorf("%v is read as %v, %v", want, got, err)
	}

	if _, err := parseReplay("seed=1 hours=3"); err == nil {
		t.Error("parseReplay accepted an unknown key")
	}
}
