package record

import (
	"errors"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

func claimWithID(job string, slot int64, id store.ClaimID) store.ClaimRequest {
	q := newClaim(job, slot)
	q.ID = id
	return q
}

// wantIDHeld fails unless the id is refused for job, even beside a claim that is granted.
func (w *world) wantIDHeld(job string, id store.ClaimID) {
	w.Helper()
	r := w.b.ClaimBatch(w.Context(), []store.ClaimRequest{newClaim(job, noon+500), claimWithID(job, noon+501, id)})
	if r[0].Answer.Verdict != store.VerdictWon || !errors.Is(r[1].Err, store.ErrInvalid) {
		w.Errorf("job %s: got %+v; want a grant, and ErrInvalid for the id that another job holds", job, r)
	}
}

// A cell buffers the deletion of a released id. That must not affect the id's next holder.
func TestReleasedIDIsHeldAgain(t *testing.T) {
	for _, holder := range []string{"j", "other"} {
		t.Run(holder, func(t *testing.T) {
			onEveryKind(t, func(t *testing.T, w *world) {
				q := newClaim("j", noon)
				mustWin(t, w.b, newClaim("j", noon-1))
				mustFinish(t, w.b, q, mustWin(t, w.b, q).Token)
				mustWin(t, w.b, claimWithID(holder, noon+1, q.ID))
				if holder != "j" {
					w.wantIDHeld("j", q.ID)
				} else if data, buffered := w.cell().Aside[space("n").claim(q.ID)]; buffered {
					t.Errorf("the cell buffers %s for an id that it holds", data)
				}

				w.complete(noon+1000, flushRecords, 100)
				w.wantIDHeld("third", q.ID)
			})
		})
	}
}

func TestFlushKeepsIDThatMovesMeanwhile(t *testing.T) {
	w, q := newWorld(t, kindConfirmer), newClaim("j", noon)
	mustFinish(t, w.b, q, mustWin(t, w.b, q).Token)
	deletion := trip{method: "Set", key: space("n").claim(q.ID), n: 1}
	b := w.before(deletion, func() { mustWin(t, w.b, claimWithID("other", noon, q.ID)) })

	if err := b.store.(*casStore).flush(t.Context(), "job.n.j", w.cell().Aside); err != nil {
		t.Error(err)
	}
	w.wantIDHeld("third", q.ID)
}

func TestDamagedJobHoldsNoID(t *testing.T) {
	w, q := newWorld(t, kindConfirmer), newClaim("j", noon)
	mustWin(t, w.b, q)
	w.overwrite("job.n.j", `"text"`)
	mustWin(t, w.b, claimWithID("other", noon, q.ID))
}

// In one batch, a grant releases the id of an expired run, and two other jobs claim that id.
func TestIDThatMovesInBatchHasOneHolder(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		q := newClaim("j", noon)
		mustWin(t, w.b, q)
		w.now += q.Lease.Milliseconds()
		r := w.b.ClaimBatch(t.Context(), []store.ClaimRequest{newClaim("j", noon+1), claimWithID("b", noon, q.ID), claimWithID("c", noon, q.ID)})
		if r[1].Answer.Verdict != store.VerdictWon || !errors.Is(r[2].Err, store.ErrInvalid) {
			t.Errorf("got %+v; want the id granted only to job b", r)
		}
	})
}

// A lease expires between the read and the write, so another claim of the batch wins than expected.
func TestIDOfUnexpectedGrantIsStored(t *testing.T) {
	for _, failure := range []error{nil, errInjected} {
		w := newWorld(t, kindConfirmer)
		blocking := newClaim("j", noon)
		skipping := newClaim("j", noon+1)
		blocking.Lease = time.Second
		skipping.Overlap = store.OverlapSkip
		mustWin(t, w.b, blocking)

		b := w.backend(func(at trip, call func() error) error {
			if at == (trip{method: "Set", key: "job.n.j", n: 1}) {
				w.now += 1000
			} else if at.method == "Set" && at.key == space("n").claim(skipping.ID) && failure != nil {
				return failure
			}
			return call()
		})

		r := b.ClaimBatch(t.Context(), []store.ClaimRequest{skipping, newClaim("j", noon+2)})[0]
		if failure != nil {
			if !errors.Is(r.Err, store.ErrUnknown) {
				t.Errorf("got %+v; want ErrUnknown, because the id was not stored", r)
			}
			continue
		}
		if r.Answer.Verdict != store.VerdictWon {
			t.Fatalf("got %+v; want a grant", r)
		}
		w.wantIDHeld("other", skipping.ID)
	}
}
