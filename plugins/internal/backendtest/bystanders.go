package backendtest

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/harness/stall"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/storekit"
)

// An instance sends the heartbeats of all its runs in one call at a time. These tests check that a call
// which hangs does not let the leases of healthy runs expire.

const (
	bystanders     = 30
	bystanderLease = 9 * time.Second
)

// RunsSurviveLockedJob checks that no run starts twice while lock holds the row of another running job.
// Each call of connect must return a plugin for the same store.
func RunsSurviveLockedJob(t *testing.T, connect func() storekit.Plugin, lock func(job string)) {
	checkRunsSurvive(t, connect(), connect(), func() { lock(manualJobName) })
}

// RunsSurviveSilentConnections checks that no run starts twice after the connections of its holder to the
// server at target have died silently. Each call of connect must return a plugin for the same store.
func RunsSurviveSilentConnections(t *testing.T, target string, connect func(addr string) storekit.Plugin) {
	proxy := newBlackhole(t, target)
	checkRunsSurvive(t, connect(proxy.Addr()), connect(target), func() {
		t.Cleanup(proxy.Stop) // before the plugin closes, so that the driver does not wait for silent connections
		proxy.startOutage()
		proxy.endOutage()
	})
}

// checkRunsSurvive starts long runs on one instance, calls inject, and watches the runs for three leases.
// It does not watch the run of manualJobName.
func checkRunsSurvive(t *testing.T, holderPlugin, standbyPlugin storekit.Plugin, inject func()) {
	tier.Nightly(t, "waits for three leases")
	holder := startInstance(t, Service{Plugin: holderPlugin})
	standby := startInstance(t, Service{Plugin: standbyPlugin})

	var starts atomic.Int32
	job := manualJob(core.Job{Timing: core.Timing{Lease: bystanderLease}, Handler: func(_ context.Context, run core.Run) error {
		if run.Job != manualJobName {
			starts.Add(1)
		}
		<-t.Context().Done()
		return nil
	}})
	holder.trigger(t, job)

	for i := range bystanders {
		job.Name = fmt.Sprint("bystander-", i)
		holder.add(t, job)
		standby.add(t, job)
		await.Success(t, "the run is triggered", func() error { return holder.RunNow(t.Context(), job.Name, 0, core.By{Who: "test"}) })
		time.Sleep(bystanderLease / 6 / bystanders) // spreads the heartbeats over their interval
	}
	await.Until(t, "all runs have started", func() bool { return starts.Load() == bystanders })

	stopWatching := stall.Watch(probeInterval, func() { _, _ = standby.History(t.Context(), job.Name, 1) })
	inject()
	time.Sleep(3 * bystanderLease)
	longestStall := stopWatching()

	switch repeats := starts.Load() - bystanders; {
	case repeats > 0 && longestStall >= longStall:
		inconclusive.Errorf(t, "%d of %d runs started again, but the machine stalled for %v", repeats, bystanders, longestStall)
	case repeats > 0:
		t.Errorf("%d of %d healthy runs started again, want none", repeats, bystanders)
	}
}
