package mysqlstore

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/budget"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/record"
)

// TestBudget: what callers get through the plugin's process, against the driver alone, which does
// what no claim can do without: it locks and reads the job and its claim id, and writes as many
// records in the same statements. It decides nothing.
func TestBudget(t *testing.T) {
	budget.Only(t)
	images, given := []string{"mariadb-11.8", "mysql-9.6"}, os.Getenv(serverEnv)
	if given != "" {
		images = []string{"given"}
	}
	for _, image := range images {
		t.Run(image, func(t *testing.T) {
			const turns, span = 12, 500 * time.Millisecond
			url := given
			if url == "" {
				url = serverURL(privateServer(t, containers.Spec{Image: image}))
			}
			o := map[string]any{"url": url, "table": "budget"}
			t.Cleanup(func() { newAdmin(t, url).exec("DROP TABLE IF EXISTS budget, bare") })
			plugin, bare := throughPlugin(t, o), newWriter(t, o)
			var claims, writes, blind, one, statements []float64
			for turn := range turns {
				w, b, c := bare.rate(t, span, false), bare.rate(t, span, true), claimRate(t, plugin, callers, span)
				s, a := median(span/2, func() { bare.step(t, driverConnections, 1, false) }), median(span/2, func() { claim(t, plugin, 0) })
				if turn > 0 { // the first warms up
					claims, writes, blind, one, statements = append(claims, c), append(writes, w), append(blind, b), append(one, a), append(statements, s)
				}
			}
			t.Logf("in all turns: claims/s %.0f, the driver's %.0f, its writes alone %.0f; one claim %.2f ms, its statements %.2f ms", claims, writes, blind, one, statements)
			t.Logf("claims/s to the driver that only writes: %.2f (%.0f a second); the driver that also locks and reads reaches %.2f of that",
				budget.Ratio(claims, blind), budget.Median(blind), budget.Ratio(writes, blind))
			budget.Row(t, "mysql", image+": one claim through the plugin, to its statements by the driver, medians",
				budget.Least(one)/budget.Least(statements), "×", budget.AtMost(2), fmt.Sprintf("%.2f to %.2f ms", budget.Least(one), budget.Least(statements)))
			budget.Row(t, "mysql", fmt.Sprintf("%s: claims/s through the plugin, %d callers, to the driver making the same statements", image, callers),
				budget.Ratio(claims, writes), "×", budget.AtLeast(0.7), fmt.Sprintf("%.0f to %.0f a second", budget.Median(claims), budget.Median(writes)))
		})
	}
}

func throughPlugin(t testing.TB, o map[string]any) store.Store {
	t.Helper()
	path := filepath.Join(t.TempDir(), "anarchon-plugin-mysql")
	if out, err := exec.Command("go", "build", "-o", path, "github.com/anarchon-go/anarchon/plugins/mysql").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	client, err := storekit.Open(t.Context(), storekit.Plugin{Path: path, Config: o})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

const callers = 256

// A job's slots are evenly apart, as a schedule's: its record stays as long as the driver's.
var (
	firstSlot = time.Now().UnixMilli()
	slots     [callers]atomic.Int64
)

// claim has the next run of a job granted. It ends the one before, whose lease is over.
func claim(t testing.TB, s interface {
	Claim(context.Context, store.ClaimRequest) (store.ClaimAnswer, error)
}, caller int) {
	q := claimOf(fmt.Sprint("reports/customer-", caller))
	q.Slot, q.MaxLate, q.MaxEarly = firstSlot+slots[caller].Add(1), store.MaxBound, store.MaxBound
	q.Lease, q.HistorySize = time.Millisecond, store.MaxHistory
	if a, err := s.Claim(t.Context(), q); err != nil || a.Verdict != store.VerdictWon {
		t.Errorf("%+v, %v", a, err)
	}
}

func claimRate(t testing.TB, s store.Store, callers int, span time.Duration) float64 {
	t.Helper()
	start := time.Now()
	var all sync.WaitGroup
	var granted atomic.Int64
	for c := range callers {
		all.Go(func() {
			for time.Since(start) < span && !t.Failed() {
				claim(t, s, c)
				granted.Add(1)
			}
		})
	}
	all.Wait()
	return float64(granted.Load()) / time.Since(start).Seconds()
}

// writer is the driver alone. It writes what a grant writes: the job, its claim, and the run
// that is over, whose claim it removes.
type writer struct {
	*table
	job, run string
	rounds   [driverConnections + 1]int64
}

const (
	driverConnections = 2   // a host has two calls under way,
	driverBatch       = 128 // with the claims of as many callers
)

func newWriter(t testing.TB, o map[string]any) *writer {
	t.Helper()
	// What the records hold is what the plugin wrote.
	b := mustStart(t, o)
	for range 4 {
		claim(t, b, 0)
		time.Sleep(2 * time.Millisecond) // the lease
	}
	cfg, err := storekit.ReadConfig(Info().Options, with(o, "table", "bare"))
	if err != nil {
		t.Fatal(err)
	}
	s, _, err := open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	d := &writer{table: s.(*table)}
	t.Cleanup(func() { d.Close() })
	for prefix, into := range map[string]*string{"job": &d.job, "run": &d.run} {
		if err := d.db.QueryRow("SELECT data FROM budget WHERE k LIKE '" + prefix + ".%' LIMIT 1").Scan(into); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

// records are those of the n-th grant of some jobs.
func (d *writer) records(first, jobs int, n int64) (all []record.Record) {
	job := fmt.Appendf(nil, "%.*s%09d", len(d.job)-9, d.job, n) // a server does not write a row that stays as it is
	for j := first; j < first+jobs; j++ {
		key := func(kind string, n int64) string {
			if kind == "claim" { // ids lie all over the index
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
	start := time.Now()
	var all sync.WaitGroup
	var written atomic.Int64
	for c := range driverConnections {
		all.Go(func() {
			for time.Since(start) < span && !t.Failed() {
				d.step(t, c, driverBatch, blind)
				written.Add(driverBatch)
			}
		})
	}
	all.Wait()
	return float64(written.Load()) / time.Since(start).Seconds()
}

// step makes the statements of the next claim of some jobs, which no other caller has; blind,
// it locks and reads nothing.
func (d *writer) step(t testing.TB, caller, jobs int, blind bool) {
	t.Helper()
	d.rounds[caller]++
	write := d.records(caller*driverBatch, jobs, d.rounds[caller])
	if blind {
		query, args := d.writing(nil, write)
		if _, err := d.db.ExecContext(t.Context(), begin+query, args...); err != nil {
			t.Error(err)
		}
		return
	}
	var lock []string
	var read []record.Range
	for _, r := range write {
		if len(r.Data) > 0 && !strings.HasPrefix(r.Key, "run.") {
			lock, read = append(lock, r.Key), append(read, record.Range{From: r.Key, To: r.Key + "-", Limit: 1})
		}
	}
	slices.Sort(lock)
	err := d.Step(t.Context(), lock, read, func([]record.Record, int64) ([]record.Record, error) { return write, nil })
	if err != nil {
		t.Error(err)
	}
}

// median is the median time that something takes, in milliseconds.
func median(span time.Duration, do func()) float64 {
	var all []float64
	for begin := time.Now(); time.Since(begin) < span; {
		start := time.Now()
		do()
		all = append(all, float64(time.Since(start))/1e6)
	}
	return budget.Median(all)
}
