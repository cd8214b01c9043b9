package backendtest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/harness/stall"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/storekit"
)

const (
	// holderWait is how long instances wait for the holder of a run after an outage, at the default timing.
	holderWait = 12500 * time.Millisecond
	// shortOutage lets a call time out (10 s), pgx discard the connection (15 s), and its replacement hang.
	shortOutage = 27 * time.Second
	// longOutage fills a pool with attempts to connect. It also outlasts by more than a lease the
	// heartbeats of a run whose handler has returned.
	longOutage = 80 * time.Second

	// probeInterval is the delay between two writes that measure stalls.
	probeInterval = 250 * time.Millisecond
	// minStall is the delay that distinguishes a busy machine from an idle one.
	minStall = 75 * time.Millisecond
	// longStall explains any delay of the holder, because its calls may have timed out.
	longStall = time.Second
	// stallsPerRecovery allows for a stall in each round trip of connecting, logging in and writing.
	stallsPerRecovery = 10
)

// Connector returns a plugin that reaches an empty store through the TCP address addr. The plugin's
// timeouts must be the defaults.
type Connector func(t *testing.T, addr string) storekit.Plugin

// HolderWritesAgain checks that the holder of a run renews its lease or records its result soon enough
// after an outage of the server at target, so that no other instance would repeat the run.
// connectors has an entry for each way of connecting. A late write fails the test, unless a measured
// stall explains it.
func HolderWritesAgain(t *testing.T, target string, connectors map[string]Connector) {
	first := slices.Sorted(maps.Keys(connectors))[0]
	direct := Service{Plugin: connectors[first](t, target)}.open(t)

	// The cases mostly sleep, and t.Parallel would run only as many as there are CPUs.
	var cases sync.WaitGroup
	defer cases.Wait()

	for name, connect := range connectors {
		for _, c := range []recoveryCase{
			{write: "heartbeat", outage: shortOutage},
			{write: "finish", outage: shortOutage},
			{write: "heartbeat", outage: longOutage},
			{write: "finish", outage: longOutage},
		} {
			cases.Go(func() {
				t.Run(fmt.Sprintf("%s/%s after %v", name, c.write, c.outage), func(t *testing.T) { c.check(t, target, connect, direct) })
			})
		}
	}
}

type recoveryCase struct {
	write  string // "finish" if the handler returns during the outage, and otherwise "heartbeat"
	outage time.Duration
}

// check runs the case. direct is a store on the same server that the outage does not affect.
func (c recoveryCase) check(t *testing.T, target string, connect Connector, direct store.Store) {
	if c.outage == longOutage {
		tier.Nightly(t, "repeats the check with a longer outage")
	}

	proxy := newBlackhole(t, target)
	plugin := Service{Plugin: connect(t, proxy.Addr())}.open(t)
	t.Cleanup(proxy.Stop) // before the plugin closes, so that the driver does not wait for silent connections

	var writes atomic.Int32
	endHandler := holdRun(t, countWrites(plugin, &writes))

	proxy.startOutage()
	if c.write == "finish" {
		endHandler()
	}
	time.Sleep(c.outage)

	stopWatching := watchStalls(t, direct)
	writes.Store(0)
	proxy.endOutage()

	// await.Until would report a holder that never writes as inconclusive.
	begin := time.Now()
	var took time.Duration
	awaitWrite := func(limit time.Duration) {
		for writes.Load() == 0 && took <= limit {
			time.Sleep(10 * time.Millisecond)
			took = time.Since(begin)
		}
	}

	// Only a stall before the deadline can excuse the holder.
	awaitWrite(holderWait)
	longestStall := stopWatching()
	awaitWrite(await.Timeout)

	result := fmt.Sprintf("the holder wrote nothing for %v after the outage, and the longest stall was %v", took, longestStall)
	switch {
	case took <= holderWait:
		t.Log(result)
	case writes.Load() > 0 && stallExplains(longestStall, took-holderWait):
		inconclusive.Errorf(t, "%s; want a write within %v", result, holderWait)
	default:
		t.Errorf("%s; want a write within %v", result, holderWait)
	}
}

// watchStalls writes to s periodically, which reveals a stall of this process, the server or its disk.
// The returned function stops the writes and returns the longest delay.
func watchStalls(t *testing.T, s store.Store) (stop func() time.Duration) {
	return stall.Watch(probeInterval, func() {
		ctx, cancel := context.WithTimeout(t.Context(), holderWait)
		defer cancel()

		if _, err := s.Claim(ctx, newClaim()); err != nil {
			t.Logf("measuring stalls: %v", err)
		}
	})
}

// stallExplains reports whether stalls of up to longest can have delayed a holder by excess.
func stallExplains(longest, excess time.Duration) bool {
	needed := min(excess/stallsPerRecovery, longStall)
	return longest >= max(needed, minStall)
}

// countWrites wraps s, and counts the heartbeats and finishes that s accepts.
func countWrites(s store.Store, count *atomic.Int32) store.Store {
	return &wrap.Store{To: s, By: func(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
		answer, err := call(ctx)
		heartbeat, _ := answer.(store.HeartbeatAnswer)
		finish, _ := answer.(store.FinishAnswer)
		if err == nil && (heartbeat.Renewed || finish.Recorded) {
			count.Add(1)
		}
		return answer, err
	}}
}

// holdRun starts a scheduler with the default timing, and a run whose handler waits for endHandler.
func holdRun(t *testing.T, s store.Store) (endHandler func()) {
	t.Helper()
	var started atomic.Bool
	running, endHandler := context.WithCancel(t.Context())

	in := startScheduler(t, s)
	in.trigger(t, core.Job{Handler: func(context.Context, core.Run) error {
		started.Store(true)
		<-running.Done()
		return nil
	}})
	await.Until(t, "the run starts", started.Load)
	return endHandler
}
