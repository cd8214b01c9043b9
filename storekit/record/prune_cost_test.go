package record

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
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
	if testing.Short() {
		tier.Nightly(t, "writes thousands of runs, and also runs without -short")
	}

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

// writeCountingStore records how many records each step that commits has written.
type writeCountingStore struct {
	Store
	writes *[]int
}

func (s writeCountingStore) Step(ctx context.Context, lock []string, read []Range, decide Decide) error {
	return s.Store.Step(ctx, lock, read, func(found []Record, now int64) ([]Record, error) {
		write, err := decide(found, now)
		if len(write) > 0 {
			*s.writes = append(*s.writes, len(write))
		}
		return write, err
	})
}

func TestPruneInStepsFillsEachCommit(t *testing.T) {
	if testing.Short() {
		tier.Nightly(t, "writes thousands of runs, and also runs without -short")
	}

	for name, tt := range map[string]struct {
		runs    []int // of each job
		commits int
	}{
		"short histories": {runs: slices.Repeat([]int{15}, 32), commits: 1},
		"full histories":  {runs: slices.Repeat([]int{100}, 30), commits: 6},
		"mixed histories": {runs: []int{100, 200, 100, maxPruneStepAttempts + 5, 100, 1, 200, 100, 100}, commits: 5},
	} {
		t.Run(name, func(t *testing.T) {
			f := newPruneFixture(t, "steps")
			var old []store.PruneJob
			for i, runs := range tt.runs {
				old = append(old, f.oldJob(fmt.Sprint("job", i), runs))
			}
			f.age()

			var writes []int
			f.pruner = open(t, writeCountingStore{Store: f.records, writes: &writes}, "n")
			if _, err := f.prune(old...); err != nil {
				t.Fatal(err)
			}

			if left := f.keys(); len(left) > 0 {
				t.Errorf("%d records are left, want 0", len(left))
			}
			if len(writes) != tt.commits {
				t.Errorf("deletions per commit = %v, want %d commits", writes, tt.commits)
			}
			if got, limit := slices.Max(writes), maxPruneStepAttempts+2*maxPruneStepJobs; got > limit {
				t.Errorf("a commit deleted %d records, want at most %d", got, limit)
			}
		})
	}
}

// The number of runs, by which jobs are grouped, is below the number of attempts after takeovers.
func TestPruneInStepsDeletesHistoryThatExceedsItsRuns(t *testing.T) {
	w := newWorld(t, kindSteps)
	if _, err := w.prune(w.b, w.longJob("j"), w.longJob("k"), w.longJob("l")); err != nil {
		t.Fatal(err)
	}
	if want := []string{formatKey}; !slices.Equal(w.keys, want) {
		t.Errorf("%d records are left, want only %q", len(w.keys), want)
	}
}
