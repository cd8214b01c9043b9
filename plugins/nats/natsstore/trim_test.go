package natsstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// TestHistorySize checks that History returns at most the HistorySize of the newest claim, that the
// stream is trimmed to that size plus some slack, and that other jobs are unaffected.
func TestHistorySize(t *testing.T) {
	b := open(t, options(t))
	quiet := claimOf("quiet", noon)
	quiet.HistorySize = 1
	mustClaim(t, b, quiet, store.VerdictWon)

	// A new stream takes a moment until copying begins.
	await.Within(t, "the server copies", 10*time.Second, func() bool {
		slots, err := b.api.subjects(t.Context(), b.settings.layout.history, b.settings.layout.jobFilter("quiet"))
		return err == nil && len(slots) == 1
	})

	next := int64(0) // slot of the busy job
	completeRuns := func(n int64, size int) {
		for end := next + n; next < end; next++ {
			q := claimOf("busy", noon+next)
			q.HistorySize = size
			w := mustClaim(t, b, q, store.VerdictWon)
			mustFinish(t, b, finishOf(q, w.Token, store.OutcomeSuccess), true)
		}
	}
	wantNewestRuns := func(n int) {
		t.Helper()
		h := history(t, b, "busy")
		if len(h) != n {
			t.Fatalf("the history has %d runs; want %d", len(h), n)
		}
		for i, a := range h {
			if want := next - 1 - int64(i); a.Slot != noon+want {
				t.Fatalf("index %d has slot %d; want %d", i, a.Slot-noon, want)
			}
		}
	}

	completeRuns(60, 20)
	wantNewestRuns(20)

	awaitTrimmedTo := func(size int) {
		t.Helper()
		maxStored := size + 2*trimSlack(size) // doubled, because messages that are still being copied are not trimmed
		// The trimmer waits up to trimTimeout after a slow trim. On a busy machine the last
		// messages of a burst are copied after the trim, so further runs are needed to trigger
		// another.
		await.Within(t, fmt.Sprintf("at most %d runs are stored", maxStored), 3*trimTimeout, func() bool {
			slots, err := b.api.subjects(t.Context(), b.settings.layout.history, b.settings.layout.jobFilter("busy"))
			if err == nil && len(slots) >= 20 && len(slots) <= maxStored {
				return true
			}
			completeRuns(1, size)
			return false
		})
	}
	awaitTrimmedTo(20)

	// One claim with a smaller size shortens the history, and a larger size lets it grow again.
	completeRuns(1, 3)
	wantNewestRuns(3)
	completeRuns(39, 25)
	wantNewestRuns(25)
	awaitTrimmedTo(25)

	if h := history(t, b, "quiet"); len(h) != 1 {
		t.Errorf("the history of job quiet is %+v; want 1 attempt", h)
	}

	// Trimming the history must not make a slot claimable again.
	for slot := range next {
		mustClaim(t, b, claimOf("busy", noon+slot), store.VerdictFinished)
	}
}

// A page beyond the newest claim's HistorySize is empty.
func TestPageBeyondHistorySize(t *testing.T) {
	b := open(t, options(t))
	for slot := range int64(30) {
		mustClaim(t, b, claimOf("j", noon+slot), store.VerdictWon)
	}
	short := claimOf("j", noon+5000)
	short.HistorySize = 2
	mustClaim(t, b, short, store.VerdictWon)

	a, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 5, Page: rules.Place{Slot: noon + 20, Attempt: 1}.String()})
	if err != nil || len(a.Attempts) != 0 || a.Next != "" {
		t.Errorf("History = %+v, %v; want an empty last page", a, err)
	}
}

// TestTrimmer checks that grants trigger trims to the job's size, even after failed trims, and
// never wait for a trim.
func TestTrimmer(t *testing.T) {
	type trimJob struct {
		name string
		size int
	}
	trims := make(chan trimJob, 1)
	tr := newTrimmer(testEnv(t).Logger, func(ctx context.Context, job string, size int) error {
		select {
		case trims <- trimJob{job, size}:
		case <-ctx.Done():
		}
		return errors.New("no")
	})

	for _, job := range []trimJob{{"a", 5}, {"b", 500}, {"a", 7}} {
		await.Within(t, fmt.Sprint(job), 10*time.Second, func() bool {
			tr.onGrant(job.name, job.size)
			select {
			case got := <-trims:
				return got == job
			default:
				return false
			}
		})
	}

	tr.close()
	for range 100 * trimSlack(1) {
		tr.onGrant("c", 1) // must not block after close
	}
}

// trimsDuring returns the sizes to which each job is trimmed, if grant is called while the trimmer is
// busy with another job.
func trimsDuring(t *testing.T, grant func(*trimmer)) map[string][]int {
	sizes := map[string][]int{}
	synctest.Test(t, func(t *testing.T) {
		tr := newTrimmer(testEnv(t).Logger, func(_ context.Context, job string, size int) error {
			sizes[job] = append(sizes[job], size)
			time.Sleep(time.Millisecond)
			return nil
		})
		defer tr.close()

		for len(sizes) == 0 {
			tr.onGrant("first", 1)
			synctest.Wait()
		}
		grant(tr)
		time.Sleep(time.Hour)
	})
	delete(sizes, "first")
	return sizes
}

// grantUntilChosen reports so many grants that the chance of no trim is below 1e-40.
func grantUntilChosen(tr *trimmer, job string, size int) {
	for range 100 * trimSlack(size) {
		tr.onGrant(job, size)
	}
}

func TestEachJobOfBatchIsTrimmedOnce(t *testing.T) {
	const jobs = 100
	sizes := trimsDuring(t, func(tr *trimmer) {
		for job := range jobs {
			grantUntilChosen(tr, strconv.Itoa(job), 5)
		}
	})

	for job := range jobs {
		if n := len(sizes[strconv.Itoa(job)]); n != 1 {
			t.Fatalf("job %d was trimmed %d times; want once", job, n)
		}
	}
}

// A queued trim must not delete runs that a raised HistorySize keeps.
func TestQueuedTrimUsesNewestSize(t *testing.T) {
	sizes := trimsDuring(t, func(tr *trimmer) {
		grantUntilChosen(tr, "j", 5)
		tr.onGrant("j", store.MaxHistory)
	})

	if want := []int{store.MaxHistory}; !slices.Equal(sizes["j"], want) {
		t.Errorf("the job was trimmed to %v; want %v", sizes["j"], want)
	}
}

func TestTrimQueueIsBounded(t *testing.T) {
	sizes := trimsDuring(t, func(tr *trimmer) {
		for job := range 2 * maxQueuedTrims * trimSlack(1) {
			tr.onGrant(strconv.Itoa(job), 1)
		}
	})

	if len(sizes) != maxQueuedTrims {
		t.Errorf("%d jobs were trimmed; want %d", len(sizes), maxQueuedTrims)
	}
}

// TestLongHistory pages through a long history with the longest names, whose list of subjects
// exceeds max_payload.
func TestLongHistory(t *testing.T) {
	o := options(t)
	o["callTimeout"] = "30s"
	o["namespace"] = o["namespace"].(string) + strings.Repeat(".", 150)
	b := open(t, o)
	job := strings.Repeat("*", store.MaxNameBytes)

	const runs = 3000
	for from := int64(0); from < runs; from += 500 {
		var qs []store.ClaimRequest
		for slot := from; slot < from+500; slot++ {
			q := claimOf(job, noon+slot)
			q.HistorySize = store.MaxHistory
			qs = append(qs, q)
		}
		for i, r := range b.ClaimBatch(t.Context(), qs) {
			if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
				t.Fatalf("claim %d = %+v, want won", i, r)
			}
		}
	}

	q := store.HistoryRequest{Job: job, Limit: store.MaxHistory}
	next := noon + int64(runs)
	for {
		a, err := b.History(t.Context(), q)
		if err != nil {
			testerr.Fatal(t, err)
		}
		if len(a.Attempts) > maxPage {
			t.Fatalf("a page of %d", len(a.Attempts))
		}

		for _, at := range a.Attempts {
			next--
			if at.Slot != next {
				t.Fatalf("slot %d; want %d", at.Slot-noon, next-noon)
			}
		}

		if a.Next == "" {
			break
		}
		q.Page = a.Next
	}
	if next != noon {
		t.Errorf("%d runs are missing", next-noon)
	}
}
