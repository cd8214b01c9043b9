package record

import (
	"encoding/json/jsontext"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// After a flush, First lists the oldest flushed runs without a gap, even if some newly flushed runs
// are older than those already listed.
func TestFlushKeepsOldestKeys(t *testing.T) {
	d := &cellDoc{First: []string{"a", "f", "m"}, Aside: recordMap{"run.f": null}}
	for _, k := range []string{"b", "c", "d", "e", "g", "h", "i", "j", "k", "l", "z"} {
		d.Aside["run."+k] = jsontext.Value("{}")
	}
	d.markFlushed("run.")

	// Run f was deleted. Run z is omitted, because unlisted runs may lie between m and z.
	if want := []string{"a", "b", "c", "d", "e", "g", "h", "i", "j", "k", "l", "m"}; !slices.Equal(d.First, want) {
		t.Errorf("%q; want %q", d.First, want)
	}
}

// A damaged run record fails only the requests that need it. It must not fail the rest of the batch
// or cause a panic.
func TestDamagedRunFailsOnlyItsRequest(t *testing.T) {
	m := newCells(noon)
	b := open(t, Steps(m), "n")
	for n := range int64(40) {
		q := newClaim("j", noon+n)
		mustFinish(t, b, q, mustWin(t, b, q).Token)
	}

	key := runKey("job.n.j", noon+5, 1)
	c := m.cells[key]
	if len(c.Data) == 0 {
		t.Fatal("the run has no record of its own yet")
	}
	c.Data = []byte(`{"format":1,`)
	m.cells[key] = c

	r := b.ClaimBatch(t.Context(), []store.ClaimRequest{newClaim("j", noon+5), newClaim("j", noon+50)})
	if r[0].Err == nil || store.IsUnknown(r[0].Err) {
		t.Errorf("the damaged run: %+v", r[0])
	}
	if r[1].Err != nil || r[1].Answer.Verdict != store.VerdictWon {
		t.Errorf("the next run: %+v", r[1])
	}

	beat := store.HeartbeatRequest{Job: "j", Slot: noon + 50, Token: r[1].Answer.Token, Lease: time.Minute}
	if a, err := b.Heartbeat(t.Context(), beat); err != nil || !a.Renewed {
		t.Errorf("heartbeat of the next run, which reads the new record: %+v, %v", a, err)
	}
}
