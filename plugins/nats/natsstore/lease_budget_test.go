package natsstore

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// TestLeaseBudget compares a claim through the plugin process with the bare client library making
// only the essential calls, with records of the same size: read the job and the claim id, write the
// job conditionally, write the claim id, and read the job's timestamp. A single claim also reads
// the clock, which a batch shares. Each side uses one connection.
func TestLeaseBudget(t *testing.T) {
	budget.Only(t)
	url := budgetServer(t)
	o := withLease(map[string]any{"url": url, "namespace": freshNamespace(), "callTimeout": "10s"})
	plugin, bare := backendtest.OpenPlugin(t, "nats", o), newBareCells(t, o)
	newJob := func() string { return fmt.Sprint("reports/customer-", slots.Add(1)) }
	alone := func(claim func(job string)) float64 { return budget.Latency(200, func() { claim(newJob()) }) }
	const callers, span = 256, 300 * time.Millisecond
	many := func(claim func(job string)) float64 {
		return budget.Rate(t, callers, span, func(context.Context, int) (int, error) { claim(newJob()); return 1, nil })
	}
	bareAlone := func(job string) { bare.claim(job, true) }
	bareMany := func(job string) { bare.claim(job, false) }
	claims := func(job string) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second) // core's calls also have a deadline
		defer cancel()
		q := claimOf(job, time.Now().UnixMilli())
		if a, err := plugin.Claim(ctx, q); err != nil || a.Verdict != store.VerdictWon {
			t.Errorf("%+v, %v", a, err)
		}
	}
	values := budget.Alternate(9,
		func() float64 { return many(claims) },
		func() float64 { return many(bareMany) },
		func() float64 { return alone(claims) },
		func() float64 { return alone(bareAlone) })
	rates, bareRates, times, bareTimes := values[0], values[1], values[2], values[3]
	var writes, runs []float64
	for range 9 {
		writes = append(writes, many(bare.write))
	}
	t.Logf("claims/s relative to the library that only makes the two writes: %.2f (%.0f a second); the library that also reads reaches %.2f of that",
		budget.Median(rates)/budget.Median(writes), budget.Median(writes), budget.Median(bareRates)/budget.Median(writes))
	for range 2 { // the first fills the histories
		runs = append(runs, wholeRuns(t, plugin, callers))
	}
	t.Logf("runs/s, claim and finish, of jobs whose history is full: %.0f", runs[1])
	budget.RateRow(t, "nats", fmt.Sprintf("lease: claims/s through the plugin, %d callers, relative to the client library making its five calls", callers), rates, bareRates, 0.7)
	budget.LatencyRow(t, "nats", "lease: one claim alone through the plugin, relative to the client library making its six calls, medians", times, bareTimes, 2)
}

// wholeRuns returns the runs per second that the jobs complete, including the upkeep of their
// histories.
func wholeRuns(t *testing.T, plugin store.Store, jobs int) float64 {
	const each = 16
	start := time.Now()
	var all sync.WaitGroup
	for j := range jobs {
		all.Go(func() {
			for n := range int64(each) {
				q := claimOf(fmt.Sprint("steady-", j), start.UnixMilli()+n)
				q.HistorySize = each
				a, err := plugin.Claim(t.Context(), q)
				if err == nil {
					_, err = plugin.Finish(t.Context(), finishOf(q, a.Token, store.OutcomeSuccess))
				}
				if err != nil {
					t.Errorf("%+v, %v", a, err)
					return
				}
			}
		})
	}
	all.Wait()
	return float64(jobs*each) / time.Since(start).Seconds()
}

// bareCells sends the requests of a claim with the bare client library, and ignores the responses.
type bareCells struct {
	t     testing.TB
	nc    *nats.Conn
	cells *cells // provides the subjects of the messages
	body  []byte
}

func newBareCells(t testing.TB, o map[string]any) *bareCells {
	t.Helper()
	b := &bareCells{t: t}
	var err error
	if b.nc, err = nats.Connect(o["url"].(string)); err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(b.nc.Close)
	set, err := readSettings(config(t, o))
	if err != nil {
		t.Fatal(err)
	}
	b.cells = &cells{api: newAPI(nil, ""), stream: set.layout.lease, root: set.layout.root}
	b.body = bytes.Repeat([]byte("x"), 500)
	return b
}

func (b *bareCells) send(requests ...request) {
	var all sync.WaitGroup
	for _, r := range requests {
		all.Go(func() {
			if _, err := b.nc.RequestMsg(&nats.Msg{Subject: r.subject, Header: r.header, Data: r.data}, 10*time.Second); err != nil {
				b.t.Error(err)
			}
		})
	}
	all.Wait()
}

// write makes the writes of a claim, and reads nothing.
func (b *bareCells) write(job string) {
	c := b.cells
	b.send(conditionalPublish(c.root+"bare."+job, 0, c.stream, b.body))
	b.send(conditionalPublish(c.root+"bare.claim."+store.NewClaimID().String(), 0, c.stream, []byte(`{"format":1,"job":"reports/customer-1"}`)))
}

func (b *bareCells) claim(job string, clock bool) {
	c := b.cells
	key, id := c.root+"bare."+job, c.root+"bare.claim."+store.NewClaimID().String()
	look := []request{c.directRequest(key), c.directRequest(id)}
	if clock {
		look = append(look, request{subject: c.prefix + "STREAM.INFO." + c.stream})
	}
	b.send(look...)
	b.send(conditionalPublish(key, 0, c.stream, b.body))
	b.send(conditionalPublish(id, 0, c.stream, []byte(`{"format":1,"job":"reports/customer-1"}`)), c.directRequest(key))
}
