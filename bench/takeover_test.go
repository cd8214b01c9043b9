package bench

import (
	"crypto/rand"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/storekit"
)

// envBaseline names this package's test binary from another release, for TestTakeover to compare
// with. Build it in that release's directory with go -C bench test -c -o FILE.
const envBaseline = "ANARCHON_BENCH_BASELINE"

const crashedRuns = 1000

// takeoverTiming has a short lease, which also shortens the random delay of a takeover. The store's
// share of the measured time is therefore larger than with the default timing.
var takeoverTiming = core.Timing{Lease: 3 * time.Second, Heartbeat: 500 * time.Millisecond}

// TestTakeover measures how long three instances take to restart 1,000 crashed runs on PostgreSQL,
// from the expiry of the leases to the last start.
func TestTakeover(t *testing.T) {
	t.Run("postgres", func(t *testing.T) { compareTakeovers(t, newServer(t, "postgres")) })
	t.Run("postgres-standby", func(t *testing.T) {
		s := newServer(t, "postgres")
		addSynchronousStandby(t, s)
		compareTakeovers(t, s)
	})
}

func compareTakeovers(t *testing.T, s server) {
	const rounds = 11
	measurements := []func() float64{func() float64 { return measureTakeover(t, s, "") }}
	baseline := os.Getenv(envBaseline)
	if baseline != "" {
		measurements = append(measurements, func() float64 { return measureTakeover(t, s, baseline) })
	}

	times := alternate(rounds, measurements...)
	t.Logf("last start: median %.0f ms of %.0f", median(times[0]), times[0])
	if baseline != "" {
		t.Logf("last start with the baseline: median %.0f ms of %.0f", median(times[1]), times[1])
		atMost(t, "time, this build / baseline", ratio(times[0], times[1]), 1.1)
	}
}

// measureTakeover returns the time of one takeover in a new namespace, in milliseconds.
func measureTakeover(t *testing.T, s server, program string) float64 {
	s.plugin.Config = maps.Clone(s.plugin.Config)
	s.plugin.Config["namespace"] = "n" + strings.ToLower(rand.Text())
	slot := time.Now().Truncate(time.Millisecond)
	expiry := claimAndAbandon(t, s, slot)

	cfg := hostConfig{
		Program: program,
		Plugin:  s.plugin,
		Jobs:    crashedRuns,
		Slots:   hostprog.Series{First: slot.UnixMilli(), Every: time.Hour, Count: 1},
		Timing:  takeoverTiming,
	}
	f := launch(t, "", cfg, cfg, cfg)
	defer f.end()

	time.Sleep(time.Until(expiry))
	f.waitFor(t, "all runs to be taken over", time.Minute, func() bool { return f.sum("takeover") == crashedRuns })
	lastStart := slices.Max(f.starts(t, slot))
	return float64(int64(lastStart) - expiry.Sub(slot).Milliseconds())
}

// claimAndAbandon leaves the runs that a crashed instance would, and returns when their last lease
// expires. The lease outlasts the start of the other instances, and the wait that follows a start.
func claimAndAbandon(t *testing.T, s server, slot time.Time) time.Time {
	client := s.open(t, storekit.Plugin{InProcess: backends[s.plugin.Name]})
	defer client.Close()

	claims := make([]store.ClaimRequest, crashedRuns)
	for i := range claims {
		claims[i] = store.ClaimRequest{
			Job: burstJob(i), Slot: slot.UnixMilli(), ID: store.NewClaimID(), Instance: "crashed", Reason: store.ReasonScheduled,
			Lease: takeoverTiming.Lease, MaxEarly: time.Second, MaxLate: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 3,
		}
	}

	var expiry int64
	for _, r := range client.Batches().Claim(t.Context(), claims) {
		check(t, r.Err)
		if r.Answer.Verdict != store.VerdictWon {
			t.Fatalf("the claim was not granted: %+v", r.Answer)
		}
		expiry = max(expiry, r.Answer.Now+r.Answer.Left.Milliseconds())
	}
	return time.UnixMilli(expiry)
}

// addSynchronousStandby starts a standby in the server's container, and makes commits wait for it.
func addSynchronousStandby(t *testing.T, s server) {
	const start = "cd /tmp && setsid setpriv --reuid=postgres --regid=postgres --clear-groups " +
		"sh -c 'pg_basebackup -c fast -D standby -R && exec postgres -D standby -p 5433 -c max_connections=1000' >standby.log 2>&1 &"
	_, err := s.container.Exec(t.Context(), "sh", "-c", start)
	check(t, err)

	conn := s.connectPostgres(t)
	for _, statement := range []string{"ALTER SYSTEM SET synchronous_standby_names = 'walreceiver'", "SELECT pg_reload_conf()"} {
		_, err := conn.Exec(t.Context(), statement)
		check(t, err)
	}

	await.Until(t, "the synchronous standby", func() (isSynchronous bool) {
		const query = "SELECT EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = 'sync')"
		check(t, conn.QueryRow(t.Context(), query).Scan(&isSynchronous))
		return isSynchronous
	})
}
