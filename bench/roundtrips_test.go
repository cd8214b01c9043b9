package bench

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/storekit"
)

const (
	// neverDue is the schedule of the burst jobs, so that no run adds to a count.
	neverDue = "0 0 29 2 *"
	// heldJob runs on another instance until it is stopped.
	heldJob = "held/000000"
)

// TestRoundTrips counts the round trips of each command, of a start, of the status page and of the Go
// API on each lease store with a server. See [gate] for what counts, and [budgets] for the limits.
func TestRoundTrips(t *testing.T) {
	for _, name := range []string{"postgres", "redis", "mariadb", "nats"} {
		for _, jobs := range []int{100, 1000} {
			t.Run(fmt.Sprint(name, "/", jobs), func(t *testing.T) {
				t.Parallel()
				m := newMeteredStore(t, name, jobs)

				// Each part leaves the jobs as the next one needs them.
				m.measureStarts()
				m.measureReadingCommands()
				m.measureStatusPage()
				m.measureWritingCommands()
				m.measureAPI()
				m.measureRemoval()
			})
		}
	}
}

// meteredStore is a store whose burst jobs have each run twice.
type meteredStore struct {
	t       *testing.T
	server  string // a key of rig.Servers
	jobs    int
	lastRun time.Time // when all runs of the burst jobs had ended

	direct  *storekit.Client // bypasses the meter
	metered server
	meter   *trafficMeter
	holder  fleet // the instance of heldJob, which bypasses the meter
}

func newMeteredStore(t *testing.T, name string, jobs int) *meteredStore {
	s := newServer(t, name)
	countRequests := countRoundTrip
	if name == "nats" {
		s.plugin.Config["strategy"] = "lease"
		countRequests = countPublishes
	}

	m := &meteredStore{t: t, server: name, jobs: jobs, direct: s.openPlugin(t), metered: s}
	storeRuns(t, m.direct, jobs, 2)
	m.lastRun = time.Now()

	m.meter = startGatedMeter(t, s.container.Addr(), countRequests, &gate{})
	m.metered.url = rig.URL(name, m.meter.addr)
	if name == "mariadb" { // the command selects the plugin by the scheme
		m.metered.url = "mysql://root:bench@" + m.meter.addr + "/jobs"
	}
	m.metered.plugin.Config = maps.Clone(s.plugin.Config)
	m.metered.plugin.Config["url"] = m.metered.url

	// With a short lease the instance polls often, so a command that waits for it polls only a few times.
	m.holder = launch(t, "", hostConfig{
		Plugin:     s.plugin,
		Held:       1,
		HeldSlots:  hostprog.Series{First: time.Now().Add(3 * time.Second).UnixMilli(), Every: 24 * time.Hour},
		HeldTiming: core.Timing{Lease: 9 * time.Second},
	})
	return m
}

// measure calls do, and fails the test if it takes more round trips than the budget of that name.
func (m *meteredStore) measure(name string, do func()) {
	m.t.Helper()
	m.meter.reset()
	before := m.meter.gate.count()
	do()

	roundTrips := m.meter.gate.count() - before
	what := fmt.Sprintf("%s (%d requests), round trips", name, m.meter.requests.Load())
	atMost(m.t, what, float64(roundTrips), float64(budgets[name].limit(m.server, m.jobs)))
}

// awaitQuiet waits for the end of work in the background. An idle instance polls only every 10 s.
func (m *meteredStore) awaitQuiet() {
	m.t.Helper()
	const quiet = 1500 * time.Millisecond
	start := time.Now()
	await.Until(m.t, "the requests to end", func() bool {
		return min(time.Since(start), m.meter.gate.quietFor()) >= quiet
	})
}

// awaitHeldRun waits until heldJob has started n runs.
func (m *meteredStore) awaitHeldRun(n int) {
	m.t.Helper()
	m.holder.waitFor(m.t, "a run of "+heldJob, await.Timeout, func() bool { return m.holder.sum("held run") >= n })
}
