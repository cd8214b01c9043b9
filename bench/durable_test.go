package bench

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/hostprog"
)

// TestDurableNATS checks that three instances miss no slot of 1,000 minutely jobs on a single NATS
// server that syncs every write. Such a server syncs one write at a time, so claims time out if all
// jobs flush their buffered records in the same slot.
func TestDurableNATS(t *testing.T) {
	const (
		jobs  = 1000
		slots = 12               // a job's buffer can fill in six runs
		lead  = 10 * time.Second // to start the processes and add the jobs
	)
	s := startServer(t, "nats", rig.DurableNATS())
	s.plugin.Config["strategy"] = "lease"
	fillHistories(t, s, jobs)

	first := time.Now().Add(lead)
	cfg := hostConfig{
		Plugin: s.plugin,
		Jobs:   jobs,
		Slots:  hostprog.Series{First: first.UnixMilli(), Every: time.Minute, Count: slots},
		Takes:  time.Second,
		Timing: core.Timing{HistorySize: shortHistory},
	}
	f := launch(t, "", cfg, cfg, cfg)

	for n := range slots {
		slot := first.Add(time.Duration(n) * time.Minute)
		time.Sleep(time.Until(slot.Add(time.Minute)))

		starts := f.starts(t, slot)
		if len(starts) != jobs {
			t.Errorf("slot %d: %d handlers started, want %d", n+1, len(starts), jobs)
			continue
		}
		t.Logf("slot %d: start delay: median %d ms, p99 %d ms", n+1, starts[jobs/2], starts[jobs*99/100])
	}

	atLeast(t, "recorded runs", float64(f.sum("recorded")), slots*jobs)
	atMost(t, "lost runs", float64(f.sum("core.Lost")), 0)
	atMost(t, "takeovers", float64(f.sum("takeover")), 0)
	f.end()
}
