package record

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// These tests let another writer act between two round trips of a call on Cells. world_test.go
// describes the fixture, and cas_confirm.go the confirming write that makes a refusal valid.

// confirmingRead is the read that precedes the confirming write of job j.
var confirmingRead = trip{method: "Get", key: "job.n.j", n: 1}

func TestRefusalSeesWriteBeforeItsConfirmation(t *testing.T) {
	w := newWorld(t, kindPlain)
	q := newClaim("j", noon)
	next := newClaim("j", noon+1)
	token := mustWin(t, w.b, q).Token
	next.Overlap = store.OverlapSkip
	mustWin(t, w.before(confirmingRead, func() { mustFinish(t, w.b, q, token) }), next)
}

// A refusal that another write confirmed is valid only for the time of that write.
func TestRefusalTakesTimeOfConfirmingWrite(t *testing.T) {
	w, q := newWorld(t, kindPlain), newClaim("j", noon)
	mustWin(t, w.b, q)
	b := w.before(trip{method: "Set", key: "job.n.j", n: 1}, func() {
		w.now += 1000
		mustWin(t, w.b, newClaim("j", noon+1))
		w.now += 5000
	})

	if a, err := b.Claim(t.Context(), newClaim("j", noon)); err != nil || a.Verdict != store.VerdictRunning || a.Now != noon+1000 {
		t.Errorf("got %+v, %v; want running at %d", a, err, noon+1000)
	}
}

func TestConfirmingWriteLeavesRemovedOrDamagedJob(t *testing.T) {
	for data, want := range map[string]error{"": nil, `"text"`: store.ErrNotApplied} {
		w := newWorld(t, kindPlain)
		mustWin(t, w.b, newClaim("j", noon))
		b := w.before(trip{method: "Get", key: "job.n.j", n: 2}, func() { w.overwrite("job.n.j", data) })
		_, err := b.Heartbeat(t.Context(), store.HeartbeatRequest{Job: "j", Slot: noon, Token: 1, Lease: time.Hour})
		if got := string(w.cells["job.n.j"].Data); !errors.Is(err, want) || got != data {
			t.Errorf("got %v and the record %q; want %v and %q", err, got, want, data)
		}
	}
}

func TestEachRefusalIsConfirmedAfterAnInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, kindPlain)
		mustWin(t, w.b, newClaim("j", noon))

		for _, c := range []struct {
			timeout time.Duration
			writes  int
			err     error
		}{
			{timeout: time.Hour, writes: 1},
			{timeout: time.Hour, writes: 1},
			{timeout: minConfirmInterval / 2, writes: 0, err: store.ErrNotApplied},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			w.gets = 0
			w.sets = 0
			if _, err := w.b.Claim(ctx, newClaim("j", noon)); !errors.Is(err, c.err) || w.sets != c.writes || w.gets != 2 {
				t.Errorf("got %v after %d reads and %d writes; want %v after 2 and %d", err, w.gets, w.sets, c.err, c.writes)
			}
			cancel()
		}
	})
}

// Every write conflicts with one that never becomes visible. A call must retry, with delays, until its
// context ends.
func TestEndlessConflictsEndWithContext(t *testing.T) {
	for name, call := range map[string]func(context.Context, *backend) (string, error){
		"grant":   calling((*backend).Claim, newClaim("j", noon+1)),
		"refusal": calling((*backend).Claim, newClaim("j", noon)),
		"control": calling((*backend).PutControl, store.PutControlRequest{Records: newControlRecords(1)}),
		"prune":   calling((*backend).Prune, store.PruneRequest{Before: noon + 1000, Jobs: []store.PruneJob{{Job: "j"}}}),
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, kindPlain)
			w.complete(noon, 1, 100)
			w.now += 1000

			b := w.backend(func(at trip, call func() error) error {
				if at.n > 1000 {
					panic(name + " retries without a delay or an end")
				}
				if at.writes() && !isClaim(at.key) {
					return ErrChanged
				}
				return call()
			})

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := call(ctx, b); !errors.Is(err, store.ErrNotApplied) || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: got %v; want ErrNotApplied and the context's error", name, err)
			}
		})
	}
}

func TestConfirmerConfirmsRefusalOfNewJob(t *testing.T) {
	w := newWorld(t, kindConfirmer)
	late := newClaim("j", noon-2*hourMS)
	b := w.before(trip{method: "Unchanged", key: "job.n.j", n: 1}, func() { mustWin(t, w.b, newClaim("j", noon)) })
	if a, err := b.Claim(t.Context(), late); err != nil || a.Verdict != store.VerdictSuperseded {
		t.Errorf("got %+v, %v; want superseded", a, err)
	}
}

// The clock is read concurrently with the cell, so it can be older than the cell's write.
func TestClockIsNotOlderThanCell(t *testing.T) {
	w := newWorld(t, kindConfirmer)
	mustWin(t, w.b, newClaim("j", noon))
	c := w.b.store.(*casStore)
	if now, err := c.clockAfter(t.Context(), w.cells["job.n.j"], noon-1); now != noon || err != nil {
		t.Errorf("got %d, %v; want %d", now, err, noon)
	}
}

// The job is pruned between the read of the cell and the listing of the flushed runs.
func TestHistoryOfChangingCell(t *testing.T) {
	for _, kind := range []storeKind{kindConfirmer, kindPlain} {
		w := newWorld(t, kind)
		w.complete(noon, flushRecords, 20)
		b := w.before(trip{method: "Keys", key: "run.n.j.", n: 1}, func() {
			w.overwrite(runKey("job.n.j", noon, 1), "")
			w.overwrite("job.n.j", "")
		})

		got, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 100})
		if want := w.history("j"); err != nil || !slices.Equal(got.Attempts, want) {
			t.Errorf("%s: got %d attempts, %v; want the %d of the new state", kind, len(got.Attempts), err, len(want))
		}
	}

	w := newWorld(t, kindConfirmer)
	w.complete(noon, flushRecords, 20)
	b := w.backend(func(at trip, call func() error) error {
		if at.method == "Unchanged" {
			return ErrChanged
		}
		return call()
	})

	if _, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1}); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("a job that changes during every read: got %v; want ErrNotApplied", err)
	}
}

func TestClaimOfRunThatIsTrimmedMeanwhile(t *testing.T) {
	w := newWorld(t, kindConfirmer)
	key := runKey("job.n.j", noon, 1)
	w.complete(noon, flushRecords, 100)
	b := w.before(trip{method: "Get", key: key, n: 1}, func() { w.overwrite(key, "") })
	if a, err := b.Claim(t.Context(), newClaim("j", noon)); err != nil || a.Verdict != store.VerdictSuperseded {
		t.Errorf("got %+v, %v; want superseded", a, err)
	}
}

// Read on Cells selects the same records as a Store, even if one is deleted after the listing.
func TestCellReadSelectsRanges(t *testing.T) {
	keysOf := func(found []Record) []string { return unique(mapSlice(found, func(r Record) string { return r.Key })) }
	for r, prefix := range map[Range]string{
		prefixRange("run.n.j.", 2):                     "run.n.j.",
		lastInPrefix("run.n.j.", 2):                    "run.n.j.",
		{From: "run.n.j.3", To: "run.n.k.2", Limit: 9}: "run.n.",
		{From: "run.n.j.3", To: "~", Limit: 9}:         "",
	} {
		for _, deleted := range []string{"run.n.j.1", "run.n.j.5"} {
			for _, failure := range []error{nil, errInjected} {
				w := newWorld(t, kindConfirmer)
				for n := range 10 { // run.n.j.1 to run.n.j.5, and the same for job k
					w.overwrite(fmt.Sprintf("run.n.%c.%d", 'j'+n/5, 1+n%5), "{}")
				}

				gets := 0
				found, _, err := w.store(func(at trip, call func() error) error {
					err := call()
					if at.method == "Keys" {
						w.overwrite(deleted, "")
						if at.key != prefix {
							t.Errorf("%v lists the prefix %q; want %q", r, at.key, prefix)
						}
					} else if at.method == "Get" {
						gets++
						if gets > 1 {
							return failure
						}
					}
					return err
				}).Read(t.Context(), []Range{r})

				if failure != nil && gets > 1 {
					if !errors.Is(err, failure) {
						t.Errorf("%v: got %v; want the error of the second read", r, err)
					}
				} else if got, want := keysOf(found), keysOf(w.read([]Range{r})); err != nil || !slices.Equal(got, want) {
					t.Errorf("%v without %s: got %q, %v; want %q", r, deleted, got, err, want)
				}
			}
		}
	}
}

func TestCellStepWritesWhatIsDecided(t *testing.T) {
	w := newWorld(t, kindConfirmer)
	step := func(write Record, failure error) error {
		return w.b.store.Step(t.Context(), nil, []Range{keyRange(write.Key)}, func([]Record, int64) ([]Record, error) { return []Record{write}, failure })
	}

	if err := step(Record{formatKey, []byte("2")}, errInjected); !errors.Is(err, errInjected) || string(w.cells[formatKey].Data) != "1" {
		t.Errorf("a failed decision: got %v and the format %s", err, w.cells[formatKey].Data)
	}

	w.b = w.backend(func(at trip, call func() error) error {
		if at.n > 10 {
			return errors.New("the step keeps retrying")
		}
		return call()
	})
	if err := step(Record{formatKey, []byte("2")}, nil); err != nil || string(w.cells[formatKey].Data) != "2" {
		t.Errorf("an overwrite: got %v and the format %s", err, w.cells[formatKey].Data)
	}
}

// Tampering rewrites a job's record, which must keep the runs that its cell buffered.
func TestRewrittenCellKeepsHistory(t *testing.T) {
	w := newWorld(t, kindConfirmer)
	w.complete(noon, 3, 100)
	before := w.observe()

	var fields strings.Builder
	if err := tamper(t.Context(), w.b.plugin, "unknown", strings.NewReader(`{"namespace":"n"}`), &fields); err != nil || w.observe() != before {
		t.Errorf("got %v and\n%s\nwant\n%s", err, w.observe(), before)
	}

	w.overwrite("job.n.j", `"text"`)
	if err := w.b.Remove(t.Context(), parseConfig(t, w.b, `{"namespace":"n"}`)); err != nil || len(w.cells["job.n.j"].Data) > 0 {
		t.Errorf("removal of a damaged job: %v", err)
	}
}

func TestPruneStartsNothingAfterErrorOrCancellation(t *testing.T) {
	calls := 0
	fail := func(int) error {
		calls++
		return errInjected
	}
	if err := runUntilError(3, 1, fail); calls != 1 || !errors.Is(err, errInjected) {
		t.Errorf("got %v after %d calls; want the error after one", err, calls)
	}

	w := newWorld(t, kindConfirmer)
	w.complete(noon, 1, 100)
	w.now += 1000
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	_, err := w.b.Prune(ctx, store.PruneRequest{Before: w.now, Jobs: []store.PruneJob{{Job: "j"}}})
	if !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("Prune: %v; want ErrNotApplied", err)
	}
	if n := len(w.history("j")); n != 1 {
		t.Errorf("the history has %d attempts; want its one attempt kept", n)
	}
}

func TestOneUnknownControlWriteMakesCallUnknown(t *testing.T) {
	b := newWorld(t, kindConfirmer).backend(func(at trip, call func() error) error {
		switch at {
		case trip{method: "Set", key: "control.n.job/0", n: 1}:
			return store.ErrNotApplied
		case trip{method: "Set", key: "control.n.job/1", n: 1}:
			return errInjected
		}
		return call()
	})
	if _, err := b.PutControl(t.Context(), store.PutControlRequest{Records: newControlRecords(2)}); !store.IsUnknown(err) {
		t.Errorf("got %v; want an unknown outcome", err)
	}
}
