package record

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// jobsCost is the cost of one call of Jobs on Cells.
type jobsCost struct {
	roundTrips int // in sequence
	records    int
	bytes      int
}

// measureJobs reads the state of jobs whose last runs succeeded. It must run in virtual time.
func (w *world) measureJobs(names []string) jobsCost {
	w.Helper()
	const roundTrip = 40 * time.Millisecond
	var records, bytes atomic.Int64
	b := w.backend(func(at trip, call func() error) error {
		time.Sleep(roundTrip)
		if at.method == "Get" {
			for key := range strings.FieldsSeq(at.key) {
				records.Add(1)
				bytes.Add(int64(len(w.cells[key].Data)))
			}
		}
		return call()
	})

	start := time.Now()
	answer, err := b.Jobs(w.Context(), store.JobsRequest{Jobs: names})
	if err != nil {
		w.Fatal(err)
	}
	if len(answer.Jobs) != len(names) {
		w.Fatalf("got %d jobs, want %d", len(answer.Jobs), len(names))
	}
	for _, job := range answer.Jobs {
		if job.Last.Status != store.StatusSuccess {
			w.Fatalf("last status of %s = %v, want success", job.Job, job.Last.Status)
		}
	}
	return jobsCost{roundTrips: int(time.Since(start) / roundTrip), records: int(records.Load()), bytes: int(bytes.Load())}
}

func TestJobsReadsEachCellOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, kindConfirmer)
		names := addIdleJobs(t, w.b, 3*readNamed)

		got := w.measureJobs(names)
		if got.roundTrips != 3 {
			t.Errorf("round trips = %d, want 3", got.roundTrips)
		}
		if got.records != len(names) {
			t.Errorf("records read = %d, want %d", got.records, len(names))
		}
		if want := 1000 * len(names); got.bytes > want {
			t.Errorf("bytes read = %d, want at most %d", got.bytes, want)
		}
	})
}

// A pause flushes a cell whose buffer is full, so the test pauses after every number of runs.
func TestPauseDoesNotSlowJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		base := newWorld(t, kindConfirmer)
		for i := range int64(2 * flushRecords) {
			base.complete(noon+i, 1, 5)
			w := base.clone()
			for _, until := range []int64{store.Forever, 0} {
				if _, err := w.b.Pause(t.Context(), store.PauseRequest{Job: "j", Until: until, By: "ann"}); err != nil {
					t.Fatal(err)
				}
				if got := w.measureJobs([]string{"j"}).roundTrips; got != 1 {
					t.Errorf("after %d runs and a pause until %d: round trips = %d, want 1", i+1, until, got)
				}
			}
		}
	})
}

func TestJobsReadsFlushedAttemptsConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, kindConfirmer)
		names := addIdleJobs(t, w.b, readNamed)

		// Rewriting a job flushes its cell.
		jobs, _, err := w.b.store.Read(t.Context(), []Range{prefixRange("job.n.", readJobs)})
		if err != nil {
			t.Fatal(err)
		}
		if err := w.b.put(t.Context(), "job.n.", jobs...); err != nil {
			t.Fatal(err)
		}

		// Jobs reads the cells twice, lists and reads the attempts, and confirms that the cells are unchanged.
		if got := w.measureJobs(names).roundTrips; got != 5 {
			t.Errorf("round trips = %d, want 5", got)
		}
	})
}
