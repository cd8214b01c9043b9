package record

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// longJob gives a job a control record, and a history that one round trip cannot delete.
func (w *world) longJob(job string) store.PruneJob {
	q := newClaim(job, noon)
	mustFinish(w, w.b, q, mustWin(w, w.b, q).Token)
	for n := range int64(maxPruneStepAttempts + 1) {
		w.overwrite(runKey(space("n").job(job), noon-1-n, 1), `{"token":1}`)
	}
	mustPutControl(w.T, w.b, store.ControlRecord{Key: job, Value: "1"})
	return store.PruneJob{Job: job, Record: store.ControlRecord{Key: job, Value: "1", Version: 1}}
}

func (w *world) prune(b *backend, jobs ...store.PruneJob) (store.PruneAnswer, error) {
	w.now = noon + 1000
	return b.Prune(w.Context(), store.PruneRequest{Before: w.now, Jobs: jobs})
}

func (w *world) hasControl(key string) bool {
	a, err := w.b.GetControl(w.Context(), store.GetControlRequest{Keys: []string{key}})
	return err == nil && len(a.Records) == 1
}

// The job runs again, and its control record changes, after the prune has deleted the job's record.
func TestPruneSparesWhatIsWrittenMeanwhile(t *testing.T) {
	for kind, at := range map[storeKind]trip{
		kindSteps:     {method: "Step", n: 3},
		kindConfirmer: {method: "Keys", key: "run.n.j.", n: 1},
	} {
		w := newWorld(t, kind)
		job := w.longJob("j")
		_, err := w.prune(w.before(at, func() {
			w.complete(w.now, flushRecords, 1000)
			if _, err := w.b.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{job.Record}}); err != nil {
				t.Error(err)
			}
		}), job)
		if err != nil {
			t.Fatalf("%s: Prune: %v", kind, err)
		}

		jobs, _ := w.b.Jobs(t.Context(), store.JobsRequest{Limit: 9})
		if len(jobs.Jobs) != 1 {
			t.Errorf("%s: got %d jobs, want the new job", kind, len(jobs.Jobs))
		}
		if got := w.slots(); len(got) != flushRecords || slices.Min(got) != 1000 {
			t.Errorf("%s: got the slots %d, want %d slots from 1000 on", kind, got, flushRecords)
		}
		if !w.hasControl("j") {
			t.Errorf("%s: the changed control record was deleted", kind)
		}
	}
}

// The first step finds the history too long, so the second must decide again.
func TestPruneKeepsLongJobThatRunsAgain(t *testing.T) {
	w := newWorld(t, kindSteps)
	job := w.longJob("j")
	a, err := w.prune(w.before(trip{method: "Step", key: "", n: 2}, func() {
		q := newClaim("j", w.now)
		q.HistorySize = store.MaxHistory
		mustWin(t, w.b, q)
	}), job)
	if err != nil || a.Kept[0] == 0 || w.records["job.n.j"] == "" {
		t.Errorf("got %+v, %v; want the job kept", a, err)
	}
}

func TestFailedPruneOfLongJobKeepsControlRecord(t *testing.T) {
	w := newWorld(t, kindSteps)
	b := w.backend(func(at trip, call func() error) error {
		if at == (trip{method: "Step", key: "", n: 3}) {
			return errInjected
		}
		return call()
	})

	if _, err := w.prune(b, w.longJob("j"), w.longJob("k")); !errors.Is(err, store.ErrUnknown) || !w.hasControl("j") {
		t.Errorf("got %v; want ErrUnknown, and the control record by which the caller finds the job again", err)
	}
}

func TestRejectedDeletionIsNotApplied(t *testing.T) {
	w := newWorld(t, kindConfirmer)
	w.complete(noon, 1, 100)
	b := w.backend(func(at trip, call func() error) error {
		if at.method == "Set" && strings.HasPrefix(at.key, "job.") {
			return store.ErrNotApplied
		}
		return call()
	})

	if _, err := w.prune(b, store.PruneJob{Job: "j"}); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("got %v; want ErrNotApplied", err)
	}
}
