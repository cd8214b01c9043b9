package record

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// roundTrips returns the sorted methods of the round trips that do makes.
func (w *world) roundTrips(do func(b *backend)) string {
	var mu sync.Mutex
	var methods []string
	do(w.backend(func(at trip, call func() error) error {
		mu.Lock()
		methods = append(methods, at.method)
		mu.Unlock()
		return call()
	}))

	slices.Sort(methods)
	return strings.Join(methods, " ")
}

// Each case lists the methods that a call uses, in alphabetical order, on a transactional store
// (steps) and on Cells. The cases build on each other. world_test.go describes the fixture.
func TestRoundTripsOfCommonCalls(t *testing.T) {
	for _, kind := range []storeKind{kindSteps, kindConfirmer} {
		w, q := newWorld(t, kind), newClaim("j", noon+100)
		w.complete(noon, 2, 100) // one run is flushed, and one is buffered
		var token store.Token
		for _, c := range []struct {
			name, steps, cells string
			do                 func(b *backend)
		}{
			{"grant", "Step commit", "Get Get Now Set Set", func(b *backend) { token = mustWin(t, b, q).Token }},
			{"refusal", "Step", "Get Now Unchanged", func(b *backend) { b.Claim(t.Context(), newClaim("j", q.Slot)) }},
			{"repeated claim and refusal", "Step commit", "Get Get Now Set", func(b *backend) {
				b.ClaimBatch(t.Context(), []store.ClaimRequest{q, newClaim("j", q.Slot)})
			}},
			{"poll", "Read", "Get Now", func(b *backend) { b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{"j"}}) }},
			{"state of a running job", "Read", "Get Now", func(b *backend) { b.Jobs(t.Context(), store.JobsRequest{Jobs: []string{"j"}}) }},
			{"finish", "Step commit", "Get Get Get Now Set Set Set", func(b *backend) { mustFinish(t, b, q, token) }},
			{"claim of a run that just ended", "Step", "Get Now Unchanged", func(b *backend) { b.Claim(t.Context(), newClaim("j", q.Slot)) }},
			{"grants of two jobs", "Step commit", "Get Get Get Now Set Set Set Set", func(b *backend) { wantGrants(t, b, "a", "b") }},
			{"lost finish of a job without flushed runs", "Step Step", "Get Now Unchanged", func(b *backend) {
				b.Finish(t.Context(), store.FinishRequest{Job: "a", Slot: noon})
			}},
			{"lost heartbeats of two jobs", "Step", "Get Now Unchanged Unchanged", func(b *backend) {
				b.HeartbeatBatch(t.Context(), []store.HeartbeatRequest{{Job: "a"}, {Job: "b"}})
			}},
			{"resumption of an unknown job", "Step", "Get Now Unchanged", func(b *backend) {
				b.Pause(t.Context(), store.PauseRequest{Job: "unknown", By: "ann"})
			}},
		} {
			want := c.cells
			if kind == kindSteps {
				want = c.steps
			}
			if got := w.roundTrips(c.do); got != want {
				t.Errorf("%s on %s: got %q, want %q", c.name, kind, got, want)
			}
		}
	}
}

func TestTrimmingFinishAndPruneTakeOneStep(t *testing.T) {
	w, q := newWorld(t, kindSteps), newClaim("j", noon+9)
	w.complete(noon, 9, 5)
	q.HistorySize = 5
	token := mustWin(t, w.b, q).Token

	finish := func(b *backend) { mustFinish(t, b, q, token) }
	if got := w.roundTrips(finish); got != "Step commit" {
		t.Errorf("finish: got %q, want one committed step", got)
	}

	w.now += hourMS
	prune := func(b *backend) {
		b.Prune(t.Context(), store.PruneRequest{Before: w.now, Jobs: []store.PruneJob{{Job: "j"}}})
	}
	if got := w.roundTrips(prune); got != "Step commit" {
		t.Errorf("prune: got %q, want one committed step", got)
	}
}

func TestInvalidRequestsAreRejected(t *testing.T) {
	w := newWorld(t, kindSteps)
	for i, err := range []error{
		second(w.b.GetControl(t.Context(), store.GetControlRequest{})),
		second(w.b.GetControl(t.Context(), store.GetControlRequest{Limit: 1, Prefix: "a", Page: "b"})),
		second(w.b.GetControl(t.Context(), store.GetControlRequest{Limit: 1, Page: strings.Repeat("a", maxName+1)})),
		second(w.b.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{{}}})),
		second(w.b.Prune(t.Context(), store.PruneRequest{Before: 1, Jobs: []store.PruneJob{{}}})),
		second(w.b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1, Page: "x"})),
	} {
		if !errors.Is(err, store.ErrInvalid) {
			t.Errorf("request %d: got %v; want ErrInvalid", i+1, err)
		}
	}
}

func second[A any](_ A, err error) error { return err }

func TestKeysOfReleasedVersions(t *testing.T) {
	if got, want := escape("az09-_/A."), "az09-_/=41=2e"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFirstClaimOfSlotZero(t *testing.T) {
	w := newWorld(t, kindSteps)
	w.now = 1
	mustWin(t, w.b, newClaim("j", 0))
}

func TestRefusedClaimTrimsHistory(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		w.complete(noon, 3, 100)
		q := newClaim("j", noon+2)
		q.HistorySize = 1
		if _, err := w.b.Claim(t.Context(), q); err != nil || len(w.history("j")) != 1 {
			t.Errorf("got %v and %d attempts; want one", err, len(w.history("j")))
		}
	})
}

// After the clock went back, the last grant is not of the newest slot.
func TestOutcomeBelongsToNewestSlot(t *testing.T) {
	w := newWorld(t, kindSteps)
	w.now += hourMS
	w.complete(w.now, 1, 100)
	w.now = noon
	end := store.FinishRequest{Job: "j", Slot: noon, Token: mustWin(t, w.b, newClaim("j", noon)).Token, Outcome: store.OutcomeFailed}
	_, endErr := w.b.Finish(t.Context(), end)
	if a, err := w.b.Claim(t.Context(), newClaim("j", noon+hourMS)); errors.Join(endErr, err) != nil || a.Status != store.StatusSuccess {
		t.Errorf("got %+v, %v, %v; want the newest slot's success", a, endErr, err)
	}
}

func TestRecallClampsLeases(t *testing.T) {
	w, q := newWorld(t, kindSteps), newClaim("j", noon)
	mustWin(t, w.b, q)
	w.now -= hourMS
	if a, err := w.b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(a.Runs) != 1 || a.Runs[0].Left != q.Lease {
		t.Errorf("got %+v, %v; want %v left", a, err, q.Lease)
	}
}

func TestOpenJobsAreFiltered(t *testing.T) {
	w := newWorld(t, kindSteps)
	mustWin(t, w.b, newClaim("granted", noon))
	mustWin(t, w.b, newClaim("older", noon-1))
	a, err := w.b.Jobs(t.Context(), store.JobsRequest{Jobs: []string{"granted", "older", "new"}, OpenSlot: noon})
	if err != nil || !a.Filtered || !slices.Equal(a.Open, []string{"older", "new"}) {
		t.Errorf("got %+v, %v; want older and new", a, err)
	}
	if a, err := w.b.Jobs(t.Context(), store.JobsRequest{OpenSlot: noon, Limit: 9}); err != nil || a.Filtered || len(a.Jobs) != 2 {
		t.Errorf("without names: got %+v, %v; want both jobs", a, err)
	}
}

func TestRecallOfMoreJobsThanOneRead(t *testing.T) {
	w := newWorld(t, kindSteps)
	var jobs []string
	for n := range readJobs + 1 {
		jobs = append(jobs, fmt.Sprint(n))
	}
	wantGrants(t, w.b, jobs...)

	b := w.backend(func(at trip, call func() error) error {
		if at.n > 2 {
			return errors.New("the listing makes no progress")
		}
		return call()
	})
	if a, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(a.Runs) != len(jobs) {
		t.Errorf("got %d runs, %v; want %d", len(a.Runs), err, len(jobs))
	}
}

// Pages and their order follow the names, which sort differently from their keys.
func TestRecallsAreSortedAndPaged(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		names := []string{"a.", "a0", "aA"}
		wantGrants(t, w.b, names...)
		u, err := w.b.Unfinished(t.Context(), store.UnfinishedRequest{})
		if got := mapSlice(u.Runs, func(r store.UnfinishedRun) string { return r.Job }); err != nil || !slices.Equal(got, names) {
			t.Errorf("unfinished: got %q, %v", got, err)
		}

		q := store.JobsRequest{Limit: 1}
		for _, name := range names {
			a, err := w.b.Jobs(t.Context(), q)
			if err != nil || len(a.Jobs) != 1 || a.Jobs[0].Job != name {
				t.Fatalf("page %q: got %+v, %v; want %s", q.Page, a, err, name)
			}
			q.Page = a.Next
		}
		if a, err := w.b.Jobs(t.Context(), store.JobsRequest{Jobs: names, Page: "z"}); err != nil || len(a.Jobs) != len(names) {
			t.Errorf("named jobs: got %+v, %v; want all, whatever the page", a, err)
		}
	})
}

// The newest run is flushed, and an older run that ends afterwards is buffered.
func TestStateOfJobWhoseOlderRunEndedLast(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		older := newClaim("j", noon-1)
		token := mustWin(t, w.b, older).Token
		w.complete(noon, flushRecords/2, 100)
		mustFinish(t, w.b, older, token)
		a, err := w.b.Jobs(t.Context(), store.JobsRequest{Jobs: []string{"j"}})
		if want := w.history("j")[0]; err != nil || a.Jobs[0].Last != want {
			t.Errorf("got %+v, %v; want the last attempt %+v", a, err, want)
		}
	})
}

func TestLargestControlRecordFitsIn64KiB(t *testing.T) {
	c := newLimitedCells(64 << 10)
	c.set = nil
	b := open(t, Steps(c), "n")
	r := store.ControlRecord{Key: "k", Value: `"` + strings.Repeat(`\"`, store.MaxControlValue/2-1) + `"`}
	mustPutControl(t, b, r)

	c.reported = 1000
	r.Version = 1
	_, err := b.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{r}})
	if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "raise the limit") {
		t.Errorf("above the limit: got %v; want ErrNotApplied and the remedy", err)
	}
}

func TestLongErrorsAreFlushedEarly(t *testing.T) {
	w := newWorld(t, kindConfirmer)
	for n := range int64(flushRecords / 2) {
		end := store.FinishRequest{Job: "j", Slot: noon + n, Outcome: store.OutcomeFailed, Error: strings.Repeat("😀", store.MaxErrorLength)}
		end.Token = mustWin(t, w.b, newClaim("j", end.Slot)).Token
		if _, err := w.withoutFlush().Finish(t.Context(), end); err != nil || len(w.cells["job.n.j"].Data) > 2*flushBytes {
			t.Fatalf("got %v and a cell of %d bytes", err, len(w.cells["job.n.j"].Data))
		}
	}
}

// A history page is read again only if it is torn, and not forever.
func TestTornHistoryIsReadAgain(t *testing.T) {
	for name, c := range map[string]struct {
		change func(w *world, q store.ClaimRequest, token store.Token)
		reads  int
	}{
		"older run ends": {func(w *world, q store.ClaimRequest, token store.Token) { mustFinish(w, w.b, q, token) }, maxHistoryReads},
		"released run is taken over": {func(w *world, _ store.ClaimRequest, _ store.Token) {
			q := newClaim("j", noon+2)
			q.After = 2
			mustWin(w, w.b, q)
		}, 1},
		"nothing changes": {func(*world, store.ClaimRequest, store.Token) {}, 1},
	} {
		w, q := newWorld(t, kindSteps), newClaim("j", noon)
		q.Lease = time.Hour
		token := mustWin(t, w.b, q).Token
		w.complete(noon+1, 1, 100)
		w.handOver(noon+2, 2, 100)
		want := len(w.history("j"))

		stale := w.records["job.n.j"]
		c.change(w, q, token)
		w.overwrite("job.n.j", stale) // as if each read saw the job's record before the change

		var got store.HistoryAnswer
		var err error
		trips := w.roundTrips(func(b *backend) { got, err = b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 9}) })
		if reads := strings.Count(trips, "Read"); err != nil || reads != c.reads || len(got.Attempts) != want {
			t.Errorf("%s: got %d attempts, %v after %d reads; want %d after %d", name, len(got.Attempts), err, reads, want, c.reads)
		}
	}
}

func TestRunningAttemptAfterTakeoverIsNotTorn(t *testing.T) {
	w := newWorld(t, kindSteps)
	mustWin(t, w.b, w.handOver(noon, 1, 100))
	if got := w.roundTrips(func(b *backend) { b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 9}) }); got != "Read" {
		t.Errorf("got %q; want one read", got)
	}
}

func TestClaimIDOfAnotherSlotIsInvalid(t *testing.T) {
	w, q := newWorld(t, kindSteps), newClaim("j", noon)
	mustWin(t, w.b, q)
	if _, err := w.b.Claim(t.Context(), claimWithID("j", noon+1, q.ID)); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("got %v; want ErrInvalid", err)
	}
}

func TestRecentJobIsKeptForThatReason(t *testing.T) {
	w := newWorld(t, kindSteps)
	w.complete(noon, 1, 100)
	mustPutControl(t, w.b, store.ControlRecord{Key: "k", Value: "1"})
	q := store.PruneRequest{Before: noon, Jobs: []store.PruneJob{{Job: "j", Record: store.ControlRecord{Key: "k", Value: "2", Version: 1}}}}
	if a, err := w.b.Prune(t.Context(), q); err != nil || a.Kept[0] == 0 || a.Kept[0] == store.KeepRecordChanged {
		t.Errorf("got %+v, %v; want the job kept because it is recent", a, err)
	}
}
