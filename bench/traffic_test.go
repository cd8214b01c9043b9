package bench

import (
	"maps"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// TestIdleTraffic counts the requests and bytes between three instances and each lease store with a
// server, during a minute in which none of 1,000 jobs is due.
func TestIdleTraffic(t *testing.T) {
	const jobs = 1000
	for _, tt := range []struct {
		server        string
		countRequests requestCounter
		maxRequests   float64
		maxKilobytes  float64
	}{
		{"postgres", countRoundTrip, 150, 20},
		{"redis", countRoundTrip, 150, 100},
		{"mariadb", countRoundTrip, 150, 100},
		{"mysql", countRoundTrip, 150, 100},
		{"nats", countPublishes, 22_000, 55_000},
	} {
		t.Run(tt.server, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, tt.server)
			if tt.server == "nats" {
				s.plugin.Config["strategy"] = "lease"
			}
			fillHistories(t, s, jobs)

			meter := startMeter(t, s.container.Addr(), tt.countRequests)
			s.plugin.Config = maps.Clone(s.plugin.Config)
			s.plugin.Config["url"] = rig.URL(tt.server, meter.addr)
			f := launchIdle(t, s, jobs)

			meter.reset()
			time.Sleep(time.Minute)
			atMost(t, "requests per minute", float64(meter.requests.Load()), tt.maxRequests)
			atMost(t, "kB per minute", float64(meter.bytes.Load())/1000, tt.maxKilobytes)

			// Instances that cannot reach the store would also cause little traffic.
			f.refreshReports(t)
			atMost(t, "store failures", float64(f.sum("core.StoreFailed")), 0)
			f.end()
		})
	}
}

// launchIdle starts three instances with daily jobs, and returns when each job has run once.
func launchIdle(t *testing.T, s server, jobs int) fleet {
	t.Helper()

	// A job's record on NATS holds the times of its recent writes, so those of fillHistories must age.
	first := time.Now().Add(time.Minute)
	cfg := hostConfig{
		Plugin: s.plugin,
		Jobs:   jobs,
		Slots:  hostprog.Series{First: first.UnixMilli(), Every: 24 * time.Hour},
		Timing: core.Timing{HistorySize: shortHistory},
	}
	f := launch(t, "", cfg, cfg, cfg)

	f.waitFor(t, "all jobs to finish, with no calls in flight", 3*time.Minute, func() bool {
		return f.sum("recorded") >= jobs && f.sum("in flight") == 0
	})
	time.Sleep(15 * time.Second) // the standbys watch the runs until their next poll
	return f
}
