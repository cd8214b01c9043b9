package record

import (
	"slices"
	"testing"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/anarchon-go/anarchon/core/store"
)

// TestLeave: a cell knows the oldest runs outside it without a gap, also if several runs ended
// that are older than some of them.
func TestLeave(t *testing.T) {
	d := &cellDoc{First: []string{"a", "f", "m"}, Aside: found{"run.f": null}}
	for _, k := range []string{"b", "c", "d", "e", "g", "h", "i", "j", "k", "l", "z"} {
		d.Aside["run."+k] = jsontext.Value("{}")
	}
	d.leave("run.")
	if want := []string{"a", "b", "c", "d", "e", "g", "h", "i", "j", "k", "l", "m"}; !slices.Equal(d.First, want) {
		t.Errorf("%q; want %q", d.First, want)
	}
}

// TestDamagedRunBeside: a record that a stranger damaged costs the requests that need it, and
// no others of the batch, let alone the process.
func TestDamagedRunBeside(t *testing.T) {
	m := newCells(noon)
	b := open(t, Steps(m), "n")
	for n := range int64(40) {
		q := ask("j", noon+n)
		end(t, b, q, win(t, b, q).Token)
	}
	key := runKey("job.n.j", noon+5, 1)
	c := m.cells[key]
	if len(c.Data) == 0 {
		t.Fatal("the run has no record of its own yet")
	}
	c.Data = []byte(`{"format":1,`)
	m.cells[key] = c
	r := b.ClaimBatch(t.Context(), []store.ClaimRequest{ask("j", noon+5), ask("j", noon+50)})
	if r[0].Err == nil || store.IsUnknown(r[0].Err) {
		t.Errorf("the damaged run: %+v", r[0])
	}
	if r[1].Err != nil || r[1].Answer.Verdict != store.VerdictWon {
		t.Errorf("the next run: %+v", r[1])
	}
	beat := store.HeartbeatRequest{Job: "j", Slot: noon + 50, Token: r[1].Answer.Token, Lease: time.Minute}
	if a, err := b.Heartbeat(t.Context(), beat); err != nil || !a.Renewed {
		t.Errorf("its heartbeat, which reads what was written: %+v, %v", a, err)
	}
}
