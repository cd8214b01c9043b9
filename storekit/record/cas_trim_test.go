package record

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// The fleet stands for 300 jobs on a disk that syncs in 5 ms, scaled as in TestSlowStoreMissesNoSlot.
func TestLoweredHistorySizeMissesNoSlot(t *testing.T) {
	skipLargeFleetIfShort(t)

	synctest.Test(t, func(t *testing.T) {
		const scale = 30
		f := newFleet(t, 300/scale, 100)
		for range f.historySize {
			f.finish(f.claimSlot())
		}

		f.limitFlushes(maxParallelFlushes / scale)
		f.disk.syncTime = scale * 5 * time.Millisecond
		f.disk.roundTrip = 2 * time.Millisecond
		f.historySize = 10
		for slot := range 12 {
			if got := f.finish(f.claimSlot()); got != len(f.jobs) {
				t.Errorf("slot %d: %d runs completed, want %d", slot, got, len(f.jobs))
			}
		}

		for _, job := range f.jobs {
			history, err := f.instances[0].History(t.Context(), store.HistoryRequest{Job: job, Limit: 1000})
			if err != nil {
				t.Fatal(err)
			}
			if got := len(history.Attempts); got != f.historySize {
				t.Errorf("%s has %d runs, want %d", job, got, f.historySize)
			}
		}
	})
}

// Every instance but one is refused in each slot, so the writes would grow with the fleet.
func TestRefusalDoesNotContinueTrim(t *testing.T) {
	w := newWorld(t, kindConfirmer)
	w.complete(noon, 50, 50)
	w.complete(noon+50, 1, 1)
	before := w.rev

	q := newClaim("j", noon+50)
	q.HistorySize = 1
	if _, err := w.b.Claim(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	if writes := w.rev - before; writes != 0 {
		t.Errorf("the refusal caused %d writes, want none", writes)
	}
}

// A run that the step ends was not read. If it counted as one of the oldest records, the replay would
// find fewer than the cell declares, take them for the whole history, and trim the newest run too.
func TestGradualTrimKeepsNewestRunWhenOldRunEnds(t *testing.T) {
	const size = 60
	w := newWorld(t, kindConfirmer)
	old := mustWin(t, w.b, newClaim("j", noon))
	w.complete(noon+1, 5, size)
	w.run(noon+6, 9, size) // makes the finish read more records than the cell carries
	w.complete(noon+7, size-6, size)

	q := newClaim("j", noon+size+1)
	q.HistorySize = 1
	newest := mustWin(t, w.b, q)
	w.b.FinishBatch(t.Context(), []store.FinishRequest{
		{Job: "j", Slot: noon, Token: old.Token, Outcome: store.OutcomeSuccess},
		{Job: "j", Slot: q.Slot, Token: newest.Token, Outcome: store.OutcomeSuccess},
	})

	if got := w.slots(); !slices.Contains(got, size+1) {
		t.Errorf("the history has the slots %d, want %d among them", got, size+1)
	}
}

func TestRunsWithManyAttemptsKeepHistoryBounded(t *testing.T) {
	const size = 3
	for name, test := range map[string]struct{ unfinishedAttempts, attempts int }{
		"ended runs":            {unfinishedAttempts: 1, attempts: 2 * flushRecords},
		"oldest run unfinished": {unfinishedAttempts: 2 * flushRecords, attempts: 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, kindConfirmer)
			mustWin(t, w.b, w.handOver(noon, test.unfinishedAttempts-1, size))
			for n := range int64(3 * size) {
				w.run(noon+1+n, test.attempts, size)
			}

			got := slices.Compact(w.slots())
			if want := []int64{0, 7, 8, 9}; !slices.Equal(got, want) {
				t.Errorf("the history has the slots %d, want %d", got, want)
			}
		})
	}
}
