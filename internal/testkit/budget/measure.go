package budget

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Alternate calls the measurements one after the other for the given number of
// rounds, so that a change in the machine's speed affects all of them. It discards
// one additional first round, which warms up caches and connections. Element i of
// the result holds the values of measurement i.
func Alternate(rounds int, measurements ...func() float64) [][]float64 {
	values := make([][]float64, len(measurements))
	for round := range 1 + rounds {
		for i, measure := range measurements {
			if value := measure(); round > 0 {
				values[i] = append(values[i], value)
			}
		}
	}
	return values
}

// Rate calls do in a loop from each of several goroutines for the given time, and
// returns the operations per second. The function do receives the index of its
// goroutine and returns how many operations it completed. An error fails the test
// and stops that goroutine.
func Rate(t testing.TB, callers int, span time.Duration, do func(ctx context.Context, caller int) (int, error)) float64 {
	// The scheduler's calls have a deadline, so its cost belongs in the measurement.
	ctx, cancel := context.WithTimeout(t.Context(), span+9*time.Second)
	defer cancel()
	var completed atomic.Int64
	var all sync.WaitGroup
	start := time.Now()
	for caller := range callers {
		all.Go(func() {
			for time.Since(start) < span {
				n, err := do(ctx, caller)
				if err != nil {
					t.Error(err)
					return
				}
				completed.Add(int64(n))
			}
		})
	}
	all.Wait()
	return float64(completed.Load()) / time.Since(start).Seconds()
}

// ClaimRate is [Rate] for claims, all of which the store must grant. The function
// next returns the next request of a caller.
func ClaimRate(t testing.TB, s store.Store, callers int, span time.Duration, next func(caller int) store.ClaimRequest) float64 {
	return Rate(t, callers, span, func(ctx context.Context, caller int) (int, error) {
		answer, err := s.Claim(ctx, next(caller))
		if err == nil && answer.Verdict != store.VerdictWon {
			err = fmt.Errorf("claim was not granted: %+v", answer)
		}
		return 1, err
	})
}

// Latency calls do the given number of times and returns the median duration in
// milliseconds.
func Latency(calls int, do func()) float64 {
	durations := make([]float64, calls)
	for i := range durations {
		start := time.Now()
		do()
		durations[i] = time.Since(start).Seconds() * 1000
	}
	return Median(durations)
}

// RateRow reports the [Ratio] of rates to baseline, which must be at least limit.
func RateRow(t testing.TB, part, what string, rates, baseline []float64, limit float64) {
	t.Helper()
	Row(t, part, what, Ratio(rates, baseline), "×", AtLeast(limit), fmt.Sprintf("%.0f to %.0f a second", Median(rates), Median(baseline)))
}

// LatencyRow reports the ratio of the lowest of latencies to the lowest of baseline,
// which must be at most limit. Both are in milliseconds.
func LatencyRow(t testing.TB, part, what string, latencies, baseline []float64, limit float64) {
	t.Helper()
	Row(t, part, what, Least(latencies)/Least(baseline), "×", AtMost(limit), fmt.Sprintf("%.3f ms to %.3f ms", Least(latencies), Least(baseline)))
}
