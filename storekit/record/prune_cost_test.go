package record

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// measurePrune prunes jobs with the given number of runs from Cells. It returns the round trips in
// sequence, and the most writes that were in flight together. It must run in virtual time.
func measurePrune(t *testing.T, jobs, runs int) (roundTrips, maxWrites int) {
	t.Helper()
	const roundTrip = 40 * time.Millisecond
	w := newWorld(t, kindConfirmer)
	f := &pruneFixture{T: t, b: w.b, clock: &w.now}

	var old []store.PruneJob
	for i := range jobs {
		old = append(old, f.oldJob(fmt.Sprint("job", i), runs))
	}
	f.age()

	var mu sync.Mutex
	writes := 0
	addWrites := func(n int) {
		mu.Lock()
		defer mu.Unlock()
		writes += n
		maxWrites = max(maxWrites, writes)
	}
	f.pruner = w.backend(func(at trip, call func() error) error {
		if at.method == "Set" {
			addWrites(1)
			defer addWrites(-1)
		}
		time.Sleep(roundTrip)
		return call()
	})

	start := time.Now()
	answer, err := f.prune(old...)
	if err != nil || slices.Max(answer.Kept) != 0 {
		t.Fatalf("Prune = %+v, %v; want all jobs pruned", answer, err)
	}
	return int(time.Since(start) / roundTrip), maxWrites
}

func TestPruneOfCellsOverlapsFewWrites(t *testing.T) {
	for _, tt := range []struct {
		jobs, runs    int
		maxRoundTrips int
	}{
		{jobs: 128, runs: 1, maxRoundTrips: 32},
		{jobs: 1, runs: 200, maxRoundTrips: 25},
		{jobs: 40, runs: 40, maxRoundTrips: 80},
	} {
		t.Run(fmt.Sprintf("%d jobs with %d runs", tt.jobs, tt.runs), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				roundTrips, writes := measurePrune(t, tt.jobs, tt.runs)
				if roundTrips > tt.maxRoundTrips {
					t.Errorf("round trips = %d, want at most %d", roundTrips, tt.maxRoundTrips)
				}
				if writes > 32 {
					t.Errorf("writes in flight = %d, want at most 32, because heartbeats queue behind them", writes)
				}
			})
		})
	}
}
