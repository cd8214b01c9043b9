package mysqlstore

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/record"
)

// TestBudget compares the claim rate through the plugin process with a baseline that uses the
// driver directly. The baseline does the minimum that a claim needs: it locks and reads the job and
// its claim id, and writes as many records with the same statements, but applies no rules.
func TestBudget(t *testing.T) {
	budget.Only(t)
	images, given := []string{"mariadb-11.8", "mysql-9.6"}, os.Getenv(serverEnv)
	if given != "" {
		images = []string{"given"}
	}
	for _, image := range images {
		t.Run(image, func(t *testing.T) {
			const turns, span, calls = 11, 500 * time.Millisecond, 100
			url := given
			if url == "" {
				url = serverURL(privateServer(t, containers.Spec{Image: image}))
			}
			o := map[string]any{"url": url, "table": "budget"}
			t.Cleanup(func() { newAdmin(t, url).exec("DROP TABLE IF EXISTS budget, bare") })
			plugin, bare := backendtest.OpenPlugin(t, "mysql", o), newWriter(t, o)
			oneStep := func() {
				if err := bare.step(t, driverConnections, 1, false); err != nil {
					t.Fatal(err)
				}
			}
			values := budget.Alternate(turns,
				func() float64 { return bare.rate(t, span, false) },
				func() float64 { return bare.rate(t, span, true) },
				func() float64 { return budget.ClaimRate(t, plugin, callers, span, nextClaim) },
				func() float64 { return budget.Latency(calls, oneStep) },
				func() float64 { return budget.Latency(calls, func() { claim(t, plugin, 0) }) })
			writes, blind, claims, statements, one := values[0], values[1], values[2], values[3], values[4]
			t.Logf("per round: claims/s through the plugin %.0f, through the driver %.0f, through the driver with writes only %.0f; latency through the plugin %.2f ms, through the driver %.2f ms", claims, writes, blind, one, statements)
			t.Logf("claims/s relative to the driver that only writes: %.2f (%.0f a second); the driver that also locks and reads reaches %.2f of that",
				budget.Ratio(claims, blind), budget.Median(blind), budget.Ratio(writes, blind))
			budget.LatencyRow(t, "mysql", image+": one claim through the plugin, relative to the driver running the same statements, medians", one, statements, 2)
			budget.RateRow(t, "mysql", fmt.Sprintf("%s: claims/s through the plugin, %d callers, relative to the driver running the same statements", image, callers), claims, writes, 0.7)
		})
	}
}

const callers = 256

// Slots are evenly spaced, as in a schedule, so the job's record stays as large as the baseline's.
var (
	firstSlot = time.Now().UnixMilli()
	slots     [callers]atomic.Int64
)

// nextClaim returns the claim for the next run of a caller's job. The claim ends the
// previous run, whose lease has expired.
func nextClaim(caller int) store.ClaimRequest {
	q := claimOf(fmt.Sprint("reports/customer-", caller))
	q.Slot, q.MaxLate, q.MaxEarly = firstSlot+slots[caller].Add(1), store.MaxBound, store.MaxBound
	q.Lease, q.HistorySize = time.Millisecond, store.MaxHistory
	return q
}

// claim sends the next claim of a caller, which the store must grant.
func claim(t testing.TB, s interface {
	Claim(context.Context, store.ClaimRequest) (store.ClaimAnswer, error)
}, caller int) {
	if a, err := s.Claim(t.Context(), nextClaim(caller)); err != nil || a.Verdict != store.VerdictWon {
		t.Errorf("%+v, %v", a, err)
	}
}

// writer is the baseline, which uses the driver directly. It writes the same records as a granted
// claim: the job, the claim id and the ended run. It also deletes the ended run's claim id.
type writer struct {
	*table
	job, run string
	rounds   [driverConnections + 1]int64
}

const (
	driverConnections = 2   // a plugin host has two batches in flight
	driverBatch       = 128 // claims per batch
)

func newWriter(t testing.TB, o map[string]any) *writer {
	t.Helper()
	// Use records that the plugin wrote as the payload.
	b := mustStart(t, o)
	for range 4 {
		claim(t, b, 0)
		time.Sleep(2 * time.Millisecond) // let the lease expire
	}
	cfg, err := storekit.ReadConfig(Info().Options, with(o, "table", "bare"))
	if err != nil {
		t.Fatal(err)
	}
	s, _, err := Plugin.Open(t.Context(), cfg)
	if err != nil {
		testerr.Fatal(t, err)
	}
	d := &writer{table: s.(*table)}
	t.Cleanup(func() { d.Close() })
	for prefix, into := range map[string]*string{"job": &d.job, "run": &d.run} {
		if err := d.db.QueryRow("SELECT data FROM budget WHERE k LIKE '" + prefix + ".%' LIMIT 1").Scan(into); err != nil {
			testerr.Fatal(t, err)
		}
	}
	return d
}

// records returns the records that the n-th granted claim of each job writes.
func (d *writer) records(first, jobs int, n int64) (all []record.Record) {
	job := fmt.Appendf(nil, "%.*s%09d", len(d.job)-9, d.job, n) // vary the data, because the server skips writes of unchanged rows
	for j := first; j < first+jobs; j++ {
		key := func(kind string, n int64) string {
			if kind == "claim" { // claim ids are spread over the whole index
				return fmt.Sprintf("claim.default.%016x%016x", uint64(n<<16+int64(j))*0x9e3779b97f4a7c15, n)
			}
			return fmt.Sprintf("%s.default.reports/customer=%d.%030d", kind, j, n)
		}
		all = append(all,
			record.Record{Key: key("claim", n), Data: []byte(`{"format":1,"job":"reports/customer-100"}`)}, record.Record{Key: key("claim", n-1)},
			record.Record{Key: key("run", n-1), Data: []byte(d.run)},
			record.Record{Key: key("job", 0), Data: job})
	}
	return all
}

func (d *writer) rate(t testing.TB, span time.Duration, blind bool) float64 {
	t.Helper()
	return budget.Rate(t, driverConnections, span, func(_ context.Context, caller int) (int, error) {
		return driverBatch, d.step(t, caller, driverBatch, blind)
	})
}

// step executes the statements for the next claim of jobs that belong to this caller alone. If
// blind is true, it writes without locking or reading.
func (d *writer) step(t testing.TB, caller, jobs int, blind bool) error {
	d.rounds[caller]++
	write := d.records(caller*driverBatch, jobs, d.rounds[caller])
	if blind {
		query, args := d.writeSQL(nil, write)
		_, err := d.db.ExecContext(t.Context(), begin+query, args...)
		return err
	}
	var lock []string
	var read []record.Range
	for _, r := range write {
		if len(r.Data) > 0 && !strings.HasPrefix(r.Key, "run.") {
			lock, read = append(lock, r.Key), append(read, record.Range{From: r.Key, To: r.Key + "-", Limit: 1})
		}
	}
	slices.Sort(lock)
	return d.Step(t.Context(), lock, read, func([]record.Record, int64) ([]record.Record, error) { return write, nil })
}
