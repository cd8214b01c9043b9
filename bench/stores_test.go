package bench

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// callers is the number of concurrent callers in TestStores. Each has its own job.
const callers = 256

// TestStores compares the granted claims per second of each backend, in a plugin process and
// in-process, with the writes per second of its bare driver on the same server.
func TestStores(t *testing.T) {
	for _, tt := range []struct {
		name     string // SERVER or SERVER-STRATEGY
		driver   func(*testing.T, server) write
		minRatio float64 // below the published ratio, which varies between machines
	}{
		{"postgres", barePostgres, 0.5},
		{"mariadb", bareMySQL, 0.5},
		{"mysql", bareMySQL, 0.5},
		{"sqlite", bareSQLite, 1.5},
		{"redis", bareRedis, 0.6},
		{"nats-lease", bareNATS, 0.02},
		{"nats-claims", bareNATS, 0.3},
		{"rabbitmq", bareRabbitMQ, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			name, strategy, hasStrategy := strings.Cut(tt.name, "-")
			s := newServer(t, name)
			if hasStrategy {
				s.plugin.Config["strategy"] = strategy
			}

			calls := []call{writeNext(tt.driver(t, s)), claimNext(s.openPlugin(t), "plugin")}
			// In the same namespace, each RabbitMQ client would also read the claims of the other.
			s.plugin.Config = maps.Clone(s.plugin.Config)
			s.plugin.Config["namespace"] = "inprocess"
			calls = append(calls, claimNext(s.openInProcess(t), "in-process"))

			driver, plugin, inProcess := compareRates(t, callers, 400*time.Millisecond, calls)
			t.Logf("per second: driver %.0f, plugin %.0f, in-process %.0f", median(driver), median(plugin), median(inProcess))
			atLeast(t, "throughput, plugin / driver", ratio(plugin, driver), tt.minRatio)
			atLeast(t, "throughput, in-process / driver", ratio(inProcess, driver), tt.minRatio)

			// With one caller, a call's duration is the inverse of the rate.
			driver, plugin, inProcess = compareRates(t, 1, 100*time.Millisecond, calls)
			t.Logf("single call: driver %.2f ms, plugin %.2f ms, in-process %.2f ms", 1000/median(driver), 1000/median(plugin), 1000/median(inProcess))
			atMost(t, "single call, plugin / in-process", ratio(inProcess, plugin), 3)
		})
	}
}

// A call is the next operation for one job. Calls for the same job are never concurrent.
type call func(ctx context.Context, job int) error

func writeNext(w write) call {
	var slots [callers]int
	return func(ctx context.Context, job int) error {
		slots[job]++
		return w(ctx, fmt.Sprintf("customer-%d/%d", job, slots[job]))
	}
}

// claimNext claims a job's next slot. On a lease store, the claim also ends the previous run, whose
// lease has expired, and trims the history, which is the most expensive path.
func claimNext(s store.Store, instance string) call {
	slots := slices.Repeat([]int64{time.Now().UnixMilli()}, callers)
	return func(ctx context.Context, job int) error {
		slots[job]++
		answer, err := s.Claim(ctx, store.ClaimRequest{
			Job: burstJob(job), Slot: slots[job], ID: store.NewClaimID(), Instance: instance, Reason: store.ReasonScheduled,
			Lease: time.Millisecond, MaxEarly: time.Second, MaxLate: time.Minute, Overlap: store.OverlapAllow, MaxAttempts: 3, HistorySize: 3,
		})
		if err == nil && answer.Verdict != store.VerdictWon {
			return fmt.Errorf("the claim was not granted: %+v", answer)
		}
		return err
	}
}

// compareRates returns the rates of the three calls in each of seven rounds.
func compareRates(t *testing.T, goroutines int, span time.Duration, calls []call) (driver, plugin, inProcess []float64) {
	var measurements []func() float64
	for _, do := range calls {
		measurements = append(measurements, func() float64 { return rate(t, goroutines, span, do) })
	}
	rates := alternate(7, measurements...)
	return rates[0], rates[1], rates[2]
}

// rate divides the jobs among the goroutines, which call do for the given time. It returns the calls
// per second.
func rate(t *testing.T, goroutines int, span time.Duration, do call) float64 {
	// The scheduler's calls have a deadline, so its cost belongs in the measurement.
	ctx, cancel := context.WithTimeout(t.Context(), span+10*time.Second)
	defer cancel()

	var completed atomic.Int64
	var all sync.WaitGroup
	errs := make([]error, goroutines)
	start := time.Now()
	for i := range goroutines {
		all.Go(func() {
			for job := i; errs[i] == nil && time.Since(start) < span; job += goroutines {
				errs[i] = do(ctx, job%callers)
				completed.Add(1)
			}
		})
	}
	all.Wait()

	check(t, cmp.Or(errs...))
	return float64(completed.Load()) / time.Since(start).Seconds()
}
