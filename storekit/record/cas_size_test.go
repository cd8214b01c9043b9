package record

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

const testSizeLimit = 24 << 10 // Small, because the cost of filling a record is quadratic.

// limitedCells rejects records above testSizeLimit.
type limitedCells struct {
	*cellMemory
	reported int // 0 hides the limit, as plugins without the size check did.
}

func (c *limitedCells) MaxRecordSize() int { return c.reported }

func newLimitedCells(reported int) *limitedCells {
	c := &limitedCells{newCells(noon), reported}
	c.set = func(r Record, write func()) error {
		if len(r.Data) > testSizeLimit {
			return fmt.Errorf("%w: maximum payload exceeded", store.ErrNotApplied)
		}
		write()
		return nil
	}
	return c
}

// fillJob claims slots until a claim fails. It returns a successful finish for each grant.
func fillJob(t *testing.T, b *backend, template store.ClaimRequest) (runs []store.FinishRequest, err error) {
	t.Helper()
	for q := template; len(runs) < 1000; q.Slot++ {
		q.ID = store.NewClaimID()
		got, err := b.Claim(t.Context(), q)
		if err != nil {
			return runs, err
		}
		runs = append(runs, store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: got.Token, Outcome: store.OutcomeSuccess})
	}
	t.Fatal("the record never became full")
	return nil, nil
}

// TestFullRecordRecovers checks every way out of a full record, both for a record that the
// size check stopped and for one that grew until the store rejected it.
func TestFullRecordRecovers(t *testing.T) {
	longError := strings.Repeat("\x01", store.MaxErrorLength) // Six bytes a character in JSON.
	finishAll := func(t *testing.T, b *backend, runs []store.FinishRequest) {
		for i, r := range b.FinishBatch(t.Context(), runs) {
			if r.Err != nil || !r.Answer.Recorded {
				t.Fatalf("finish %d of %d = %+v; want recorded", i+1, len(runs), r)
			}
		}
	}

	type fixture struct {
		b     *backend
		cells *limitedCells
		runs  []store.FinishRequest
		stuck bool // the record grew without the size check, until the store rejected it
	}
	exits := map[string]func(*testing.T, fixture){
		"finish": func(t *testing.T, f fixture) { finishAll(t, f.b, f.runs) },
		"finish with long errors": func(t *testing.T, f fixture) {
			for i := range f.runs {
				f.runs[i].Outcome, f.runs[i].Error = store.OutcomeFailed, longError
			}
			finishAll(t, f.b, f.runs)
		},
		"renew, pause and expire": func(t *testing.T, f fixture) {
			var beats []store.HeartbeatRequest
			for _, run := range f.runs {
				beats = append(beats, store.HeartbeatRequest{Job: run.Job, Slot: run.Slot, Token: run.Token, Lease: time.Minute})
			}
			for i, r := range f.b.HeartbeatBatch(t.Context(), beats) {
				if r.Err != nil || !r.Answer.Renewed {
					t.Fatalf("heartbeat %d = %+v; want renewed", i+1, r)
				}
			}

			if _, err := f.b.Pause(t.Context(), store.PauseRequest{Job: "j", Until: noon + 1000, By: "operator", Why: "full"}); err != nil {
				t.Fatal(err)
			}
			f.cells.now += time.Minute.Milliseconds()
		},
		"hand over and expire": func(t *testing.T, f fixture) {
			for _, run := range f.runs {
				run.Outcome = store.OutcomeReleased
				run.Error = "stopping"
				if got, err := f.b.Finish(t.Context(), run); !got.Recorded && !(f.stuck && errors.Is(err, errNoRoom)) {
					t.Fatalf("hand-over = %+v, %v; want recorded", got, err)
				}
			}
			f.cells.now += time.Minute.Milliseconds()
		},
	}

	for name, exit := range exits {
		for _, stuck := range []bool{false, true} {
			for _, schedule := range []int{0, store.MaxSchedule} {
				t.Run(fmt.Sprintf("%s/stuck=%v/schedule=%d", name, stuck, schedule), func(t *testing.T) {
					t.Parallel()
					c := newLimitedCells(testSizeLimit)
					if stuck {
						c.reported = 0
					}
					b := open(t, Steps(c), "n")

					q := newClaim("j", noon)
					q.Schedule = strings.Repeat("*", schedule)
					q.HistorySize = 20
					for range 30 { // The history is full, so finishes also trim it.
						mustFinish(t, b, q, mustWin(t, b, q).Token)
						q.Slot++
						q.ID = store.NewClaimID()
					}

					runs, err := fillJob(t, b, q)
					if !errors.Is(err, store.ErrNotApplied) || errors.Is(err, errNoRoom) == stuck {
						t.Fatalf("claim after %d grants: %v", len(runs), err)
					}

					c.reported = testSizeLimit
					exit(t, fixture{b: b, cells: c, runs: runs, stuck: stuck})
					for q.Slot = noon + 2000; q.Slot < noon+2005; q.Slot++ {
						q.ID = store.NewClaimID()
						mustFinish(t, b, q, mustWin(t, b, q).Token)
					}

					history, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1000})
					open, openErr := b.Unfinished(t.Context(), store.UnfinishedRequest{})
					if ended := len(history.Attempts) - len(open.Runs); err != nil || openErr != nil || ended != q.HistorySize {
						t.Errorf("the history has %d ended runs (errors %v, %v); want %d", ended, err, openErr, q.HistorySize)
					}
				})
			}
		}
	}
}

// plainLimitedCells is not a Confirmer.
type plainLimitedCells struct {
	Cells
	SizeLimiter
}

// The replay of a cell can make it larger, so a confirming write gives up optional parts too.
func TestConfirmingWriteRespectsLimit(t *testing.T) {
	base := newWorld(t, kindPlain)
	base.completeBuffered(noon, 3, 100)
	next := base.cell().successor(base.cells["job.n.j"])
	whole := len(marshal(next))
	next.markFlushed("run.n.j.")
	flushed := len(marshal(next))

	for limit, want := range map[int]struct{ flushed, stamps bool }{
		whole:       {stamps: true},
		flushed:     {flushed: true, stamps: true},
		flushed - 1: {flushed: true},
	} {
		w := base.clone()
		b := open(t, Steps(plainLimitedCells{w.cellMemory, &limitedCells{reported: limit}}), "n")
		if _, err := b.Claim(t.Context(), newClaim("j", noon)); err != nil {
			t.Fatalf("limit %d: Claim: %v", limit, err)
		}

		d := w.cell()
		if size := len(w.cells["job.n.j"].Data); size > limit {
			t.Errorf("the cell has %d bytes, want at most %d", size, limit)
		}
		if d.Outside != want.flushed {
			t.Errorf("limit %d: Outside = %v, want %v", limit, d.Outside, want.flushed)
		}
		if hasStamps := len(d.Writes) > 0; hasStamps != want.stamps {
			t.Errorf("limit %d: the cell has stamps: %v, want %v", limit, hasStamps, want.stamps)
		}
		if w.observe() != base.observe() {
			t.Errorf("limit %d: state = %s, want %s", limit, w.observe(), base.observe())
		}
	}

	// If the flush fails, the claim fails and changes nothing.
	w := base.clone()
	w.set = func(r Record, write func()) error {
		if r.Key != "job.n.j" {
			return errInjected
		}
		write()
		return nil
	}

	b := open(t, Steps(plainLimitedCells{w.cellMemory, &limitedCells{reported: flushed}}), "n")
	if _, err := b.Claim(t.Context(), newClaim("j", noon)); !errors.Is(err, errInjected) || w.observe() != base.observe() {
		t.Errorf("with a flush that fails: got %v and %s", err, w.observe())
	}
}

// Only decisions that add a run or a text need half of the limit to be free.
func TestGrowthLimits(t *testing.T) {
	open := &rules.Attempt{Unfinished: true}
	ended := &rules.Attempt{Entry: rules.Entry{HandedOver: true, Error: "boom"}}
	released := &rules.Attempt{Unfinished: true, Entry: rules.Entry{HandedOver: true}}
	withText := &rules.Attempt{Unfinished: true, Entry: ended.Entry}
	type attempts = []*rules.Attempt

	for name, c := range map[string]struct {
		changes rules.Changes
		passes  int // under how many of the three limits
	}{
		"grant":               {rules.Changes{New: attempts{open}}, 1},
		"hand-over with text": {rules.Changes{Updated: attempts{withText}}, 1},
		"hand-over":           {rules.Changes{Updated: attempts{released}}, 2},
		"takeover":            {rules.Changes{New: attempts{open}, Updated: attempts{ended}}, 3},
		"heartbeat":           {rules.Changes{Updated: attempts{open}}, 3},
	} {
		p := loadJob(nil, "job.n.j", "j")
		p.Changes = c.changes
		size := len(p.encode())
		for i, limit := range []int{2 * size, 2*size - 1, size} {
			if err := checkGrowth(p, limit); errors.Is(err, errNoRoom) != (i >= c.passes) {
				t.Errorf("%s in %d of %d bytes: got %v", name, size, limit, err)
			}
		}
	}
}

// limited returns a backend whose cells have at most limit bytes.
func (w *world) limited(limit int) *backend {
	return open(w, Steps(&limitedCells{w.cellMemory, limit}), "n")
}

// With each limit just below the previous cell, a write gives up one more optional part. It keeps the
// run that a request needs.
func TestCellShrinksOnePartAtATime(t *testing.T) {
	const size = 20
	base := newWorld(t, kindConfirmer)
	base.complete(noon, size+6, size)
	var batch []store.FinishRequest
	for n := range int64(3) {
		q := newClaim("j", noon+100+n)
		q.HistorySize = size
		q.Schedule = fmt.Sprint("schedule ", n)
		batch = []store.FinishRequest{{Job: "j", Slot: q.Slot, Token: mustWin(t, base.b, q).Token, Outcome: store.OutcomeSuccess}}
	}

	old := base.history("j")[size-5]
	batch = append(batch, store.FinishRequest{Job: "j", Slot: old.Slot, Token: old.Token, Outcome: store.OutcomeSuccess})

	limit := 0
	for _, want := range []string{"trim schedules stamps", "schedules stamps", "stamps", ""} {
		w := base.clone()
		for i, r := range w.limited(limit).FinishBatch(t.Context(), batch) {
			if r.Err != nil || !r.Answer.Recorded {
				t.Fatalf("limit %d, finish %d: %+v", limit, i+1, r)
			}
		}

		d := w.storedCell()
		var parts []string
		if len(d.Aside) > 0 {
			parts = append(parts, "buffer")
		}
		if len(d.First) > 0 || d.Ask.Oldest > 0 || len(d.Ask.Read) > 1 {
			parts = append(parts, "trim")
		}
		if strings.Contains(string(d.Job), "schedule 0") {
			parts = append(parts, "schedules")
		}
		if len(d.Writes) > 0 {
			parts = append(parts, "stamps")
		}

		if got := strings.Join(parts, " "); got != want || !strings.Contains(string(d.Job), "schedule 2") {
			t.Fatalf("limit %d: the cell has %q; want %q and the newest schedule: %s", limit, got, want, w.cells["job.n.j"].Data)
		}
		limit = len(w.cells["job.n.j"].Data) - 1
	}

	w := base.clone()
	if r := w.limited(100).FinishBatch(t.Context(), batch); !errors.Is(r[0].Err, errNoRoom) || w.observe() != base.observe() {
		t.Errorf("with no room: got %+v", r)
	}
}

func TestPostponedTrimKeepsWhatRequestsRead(t *testing.T) {
	needed := runKey("job.n.j", noon+1, 1)
	d := &cellDoc{Ask: &pendingRequests{Read: recordMap{"claim.n.1": null, runKey("job.n.j", noon, 1): null, needed: null}}}
	d.postponeTrim("job.n.j", []Range{prefixRange("run.n.j.", 9), lastInPrefix(slotPrefix("job.n.j", noon+1), 1)})
	if got := d.Ask.Read.keys(""); !slices.Equal(got, []string{"claim.n.1", needed}) {
		t.Errorf("the cell keeps %q", got)
	}

	d.dropOldSchedules("job.n.j", "j")
	if d.Job != nil {
		t.Errorf("a job without a record became %s", d.Job)
	}
}

func TestErrorTextIsShortenedToFit(t *testing.T) {
	w := newWorld(t, kindConfirmer)
	end := store.FinishRequest{Job: "j", Slot: noon, Outcome: store.OutcomeFailed, Error: strings.Repeat("e", 2000)}
	end.Token = mustWin(t, w.b, newClaim("j", noon)).Token

	if _, err := w.limited(100).Finish(t.Context(), end); !errors.Is(err, errNoRoom) {
		t.Errorf("with no room: got %v", err)
	}
	if _, err := w.limited(2000).Finish(t.Context(), end); err != nil || len(w.history("j")[0].Error) != 1000 {
		t.Errorf("got %v and %d characters; want half of the text", err, len(w.history("j")[0].Error))
	}

	if _, err := w.limited(1000).Claim(t.Context(), newClaim("k", noon)); err != nil {
		t.Error(err)
	}
	if _, err := w.limited(1200).Claim(t.Context(), newClaim("k", noon+1)); !errors.Is(err, errNoRoom) {
		t.Errorf("a second run in more than half of the limit: got %v", err)
	}
}
