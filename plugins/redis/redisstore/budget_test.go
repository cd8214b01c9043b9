package redisstore

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/budget"
	"github.com/anarchon-go/anarchon/storekit"
)

type claimFunc func(context.Context, store.ClaimRequest) (store.ClaimAnswer, error)

// budgetServer is a server to measure with: in a container, called through the
// port that the engine publishes. A round trip through the engine's proxy takes
// some tenths of a millisecond, as on a network; the budgets are meant for that.
func budgetServer(t testing.TB) options {
	t.Helper()
	openHouse(t)
	return freshOn(t, "redis://"+house.c.Addr())
}

// forms are the ways in which a service has the backend, and what each must reach. Callers,
// host, plugin and the engine's proxy have one core on a machine of two: the other is the
// server's.
var forms = []struct {
	name  string
	open  func(testing.TB, options) *storekit.Client
	limit float64 // of the server's, with many callers
	alone float64 // times a call of the driver
}{
	{"in the service's process", openInside, 0.9, 2},
	{"through the plugin", openPlugin, 0.7, 3},
}

// openInside runs the backend in this process, as a service can have it.
func openInside(t testing.TB, o options) *storekit.Client {
	t.Helper()
	c, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: New, Config: o, Logger: discard()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// What each form reaches, against what the server can do at most and against a driver that
// sends each claim by itself.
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
			raw[i] = append(raw[i], l.raw(t, direct, url, i+1, 4*stepItems, stepItems, 200/(i+1), span))
		}
		for i, c := range clients {
			_, server0 := spent(t, client)
			host0 := ownWork(t)
			rate := l.callers(t, callers, span, c.Claim)
			claims := time.Duration(rate * span.Seconds())
			_, server1 := spent(t, client)
			work[i] = fmt.Sprintf("a claim takes %v of the server's core and %v of the service's process", (server1-server0)/claims, (ownWork(t)-host0)/claims)
			reached[i] = append(reached[i], rate)
		}
		unbatched = append(unbatched, l.callers(t, 64, span, direct.Claim))
	}
	for i, form := range forms {
		budget.Row(t, "redis", fmt.Sprintf("claims/s %s, %d callers, to the server's limit", form.name, callers),
			min(budget.Ratio(reached[i], raw[0]), budget.Ratio(reached[i], raw[1])), "×", budget.AtLeast(form.limit),
			fmt.Sprintf("%.0f to %.0f claims/s; %s", budget.Median(reached[i]), max(budget.Median(raw[0]), budget.Median(raw[1])), work[i]))
		budget.RateRow(t, "redis", fmt.Sprintf("claims/s %s, %d callers, to a driver without batches", form.name, callers), reached[i], unbatched, 3)
	}
}

// One claim alone: what each form adds to a call of the driver.
func TestLatencyBudget(t *testing.T) {
	budget.Only(t)
	o := budgetServer(t)
	direct := open(t, o)
	l := newLoad(t, direct)
	alone := func(claim claimFunc) float64 {
		return budget.Latency(500, func() {
			if _, err := claim(t.Context(), l.claim()); err != nil {
				t.Fatal(err)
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
		budget.LatencyRow(t, "redis", "one claim alone "+form.name+", to the driver, medians", took[i], driver, form.alone)
	}
}

// ownWork is the time that this process, which is the host, used of a core so far.
func ownWork(t testing.TB) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
