package backendtest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/joining"
)

// Pauses returns pauses of the n jobs j0, j1 and so on. The reason of each is its job's name.
func Pauses(n int, until int64) []store.PauseRequest {
	var qs []store.PauseRequest
	for i := range n {
		job := fmt.Sprint("j", i)
		qs = append(qs, store.PauseRequest{Job: job, Until: until, By: "kim", Why: job})
	}
	return qs
}

// PauseBatch checks that each pause of a batch is stored and gets its own answer, in order, and that
// batches of pauses and of claims do not deadlock. The namespace must be empty.
func PauseBatch(t *testing.T, b Batcher) {
	const jobs = 12 // in the order of their names, j10 precedes j2
	slot := time.Now().UnixMilli()
	MustClaim(t, b, ClaimOf("j5", slot-1000), store.VerdictWon)

	pauses := Pauses(jobs, store.Forever)
	for i, p := range mustPauseAll(t, b, pauses) {
		want := store.Pause{From: p.From, Until: store.Forever, By: "kim", Why: pauses[i].Job}
		if p != want || storedPause(t, b, pauses[i].Job) != want {
			t.Errorf("item %d returned %+v and stored %+v; want %+v", i, p, storedPause(t, b, pauses[i].Job), want)
		}
	}

	resumes := Pauses(jobs+1, 0)
	ended := mustPauseAll(t, b, resumes)
	for i, p := range ended[:jobs] {
		if want := "paused by kim: " + resumes[i].Job + "; ended by kim"; p.By != "" || p.Why != want {
			t.Errorf("item %d returned %+v; want an ended pause with the reason %q", i, p, want)
		}
	}
	if p := ended[jobs]; p != (store.Pause{}) {
		t.Errorf("resuming an unknown job returned %+v; want no pause", p)
	}
	unknown, err := store.Jobs(t.Context(), b, store.JobsRequest{Jobs: []string{resumes[jobs].Job}})
	if err != nil || len(unknown.Jobs) != 0 {
		t.Errorf("resuming an unknown job stored %+v, %v; want nothing", unknown.Jobs, err)
	}

	// The last item repeats a job.
	repeated := mustPauseAll(t, b, append(Pauses(jobs, store.Forever), resumes[0]))
	if p := repeated[jobs]; p.By != "" || !strings.HasPrefix(p.Why, "paused by kim") || storedPause(t, b, "j0") != p {
		t.Errorf("a pause and a resume returned %+v and stored %+v; want the ended pause", p, storedPause(t, b, "j0"))
	}

	for round := range 10 {
		racePausesWithClaims(t, b, fmt.Sprint("round ", round, " "), slot)
	}
}

// racePausesWithClaims sends both for new jobs, in opposite orders.
func racePausesWithClaims(t *testing.T, b Batcher, prefix string, slot int64) {
	const jobs = 32
	claims := Claims(jobs, slot)
	pauses := Pauses(jobs, store.Forever)
	for i := range jobs {
		claims[i].Job = prefix + claims[i].Job
		pauses[i].Job = claims[i].Job
	}
	slices.Reverse(pauses)

	var claiming sync.WaitGroup
	defer claiming.Wait()
	claiming.Go(func() {
		for _, r := range b.ClaimBatch(t.Context(), claims) {
			if r.Err != nil || (r.Answer.Verdict != store.VerdictWon && !r.Answer.Paused) {
				t.Errorf("a claim beside pauses: %+v; want won or paused", r)
			}
		}
	})
	mustPauseAll(t, b, pauses)
}

func mustPauseAll(t *testing.T, b Batcher, qs []store.PauseRequest) (pauses []store.Pause) {
	t.Helper()
	for i, r := range joining.Of(b).Pause(t.Context(), qs) {
		if r.Err != nil {
			t.Fatalf("pause of %s: %v", qs[i].Job, r.Err)
		}
		pauses = append(pauses, r.Answer.Pause)
	}

	if len(pauses) != len(qs) {
		t.Fatalf("%d results for %d pauses", len(pauses), len(qs))
	}
	return pauses
}

func storedPause(t *testing.T, b store.Store, job string) store.Pause {
	t.Helper()
	a, err := store.Jobs(t.Context(), b, store.JobsRequest{Jobs: []string{job}})
	if err != nil || len(a.Jobs) != 1 {
		t.Fatalf("state of %s: %+v, %v; want one job", job, a.Jobs, err)
	}
	return a.Jobs[0].Pause
}
