package redisstore

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

type claimFunc func(context.Context, store.ClaimRequest) (store.ClaimAnswer, error)

// budgetServer starts a server in a container, reached through its published port. The container
// engine's proxy adds a few tenths of a millisecond per round trip, like the network that the
// budgets assume.
func budgetServer(t testing.TB) options {
	t.Helper()
	openServerHost(t)
	return freshOn(t, "redis://"+serverHost.c.Addr())
}

// forms lists the ways in which a service can run the backend, with the budget for each. The
// budgets assume two cores: one for the server, and one for the callers, host, plugin and container
// proxy.
var forms = []struct {
	name  string
	open  func(testing.TB, options) *storekit.Client
	limit float64 // minimum throughput with many callers, as a fraction of the server's
	alone float64 // maximum latency of one claim, as a multiple of a plain driver call
}{
	{"in the service's process", openInProcess, 0.9, 2},
	{"through the plugin", openPlugin, 0.7, 3},
}

// openInProcess runs the backend in this process, without a plugin process.
func openInProcess(t testing.TB, o options) *storekit.Client {
	t.Helper()
	c, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: New, Config: o, Logger: discard()})
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// Compares the throughput of each form with the server's maximum, and with a driver that sends each
// claim separately.
func TestThroughputBudget(t *testing.T) {
	budget.Only(t)
	o := budgetServer(t)
	direct := open(t, o)
	l := newLoad(t, direct)
	url := o["url"].(string)
	client := driver(t, url)

	const callers, turns, span = 256, 15, 400 * time.Millisecond
	var raw [2][]float64 // on one connection, and on two
	var unbatched []float64
	reached, work := make([][]float64, len(forms)), make([]string, len(forms))
	clients := make([]*storekit.Client, len(forms))
	for i, form := range forms {
		clients[i] = form.open(t, o)
	}
	for range turns {
		for i := range raw {
			raw[i] = append(raw[i], l.raw(t, direct, url, i+1, 4*itemsPerCall, itemsPerCall, 200/(i+1), span))
		}
		for i, c := range clients {
			_, server0 := serverUsage(t, client)
			host0 := hostCPUTime(t)
			rate := l.callers(t, callers, span, c.Claim)
			claims := time.Duration(rate * span.Seconds())
			_, server1 := serverUsage(t, client)
			work[i] = fmt.Sprintf("a claim takes %v of the server's core and %v of the service's process", (server1-server0)/claims, (hostCPUTime(t)-host0)/claims)
			reached[i] = append(reached[i], rate)
		}
		unbatched = append(unbatched, l.callers(t, 64, span, direct.Claim))
	}
	for i, form := range forms {
		budget.Row(t, "redis", fmt.Sprintf("claims/s %s, %d callers, relative to the server's limit", form.name, callers),
			min(budget.Ratio(reached[i], raw[0]), budget.Ratio(reached[i], raw[1])), "×", budget.AtLeast(form.limit),
			fmt.Sprintf("%.0f to %.0f claims/s; %s", budget.Median(reached[i]), max(budget.Median(raw[0]), budget.Median(raw[1])), work[i]))
		budget.RateRow(t, "redis", fmt.Sprintf("claims/s %s, %d callers, relative to a driver without batches", form.name, callers), reached[i], unbatched, 3)
	}
}

// Measures the latency that each form adds to a single driver call.
func TestLatencyBudget(t *testing.T) {
	budget.Only(t)
	o := budgetServer(t)
	direct := open(t, o)
	l := newLoad(t, direct)
	alone := func(claim claimFunc) float64 {
		return budget.Latency(500, func() {
			if _, err := claim(t.Context(), l.claim()); err != nil {
				testerr.Fatal(t, err)
			}
		})
	}
	var driver []float64
	took := make([][]float64, len(forms))
	clients := make([]*storekit.Client, len(forms))
	for i, form := range forms {
		clients[i] = form.open(t, o)
	}
	for range 5 {
		driver = append(driver, alone(direct.Claim))
		for i, c := range clients {
			took[i] = append(took[i], alone(c.Claim))
		}
	}
	for i, form := range forms {
		budget.LatencyRow(t, "redis", "one claim alone "+form.name+", relative to the driver, medians", took[i], driver, form.alone)
	}
}

// hostCPUTime returns the CPU time that this process, the plugin host, has used.
func hostCPUTime(t testing.TB) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
