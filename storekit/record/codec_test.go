package record

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// Times are written and read as package time does with their layout.
func TestTimes(t *testing.T) {
	for _, at := range []ms{-1, 0, 7, ms(noon), ms(noon) + 90, 253402300799999} {
		text, _ := at.AppendText(nil)
		var back ms
		if err := back.UnmarshalText(text); err != nil || back != at || string(text) != store.Time(int64(at)).Format(msText) {
			t.Errorf("%d is %s, and then %d, %v", at, text, back, err)
		}
	}
	for _, bad := range []string{"", "2026-02-30T00:00:00.000Z", "2026-02-01T00:00:00Z", "2026-02-01T00:00:00+01:00"} {
		if new(ms).UnmarshalText([]byte(bad)) == nil {
			t.Errorf("%q is read", bad)
		}
	}
}

// BenchmarkCodec reads and writes the record of a job that runs, as each call does.
func BenchmarkCodec(b *testing.B) {
	p := load(nil, "job.n.j", "j")
	for n := range int64(10) {
		q := ask("j", noon+n*3_600_000)
		if a, err := p.Claim(q.Slot, &q, nil); err != nil || a.Verdict != store.VerdictWon {
			b.Fatal(a, err)
		}
	}
	f := found{p.key: p.encode()}
	b.ReportAllocs()
	for b.Loop() {
		load(f, p.key, p.name).encode()
	}
}

// Plugins that use encoding/json share a store with this one.
func TestBothLibrariesReadTheSame(t *testing.T) {
	for _, text := range []string{"<&>\"\\", "\x00\b\f\x7f", "\u2028\U0001F600", "a\xff\xc3", "\xed\xa0\x80"} {
		q := ask(text, noon)
		var ours, theirs store.ClaimRequest
		written, err := json.Marshal(q)
		err = errors.Join(err, strictly(written, &ours), json.Unmarshal(plain(q), &theirs))
		if q.Job = string([]rune(text)); err != nil || ours != q || theirs != q {
			t.Errorf("%q: we read %+v, they %+v, %v", text, ours, theirs, err)
		}
	}
}

func TestNewerCellWhoseFormatComesLast(t *testing.T) {
	c := Cell{Record: Record{"job.n.j", []byte(`{"aside":[],"cell":2}`)}}
	if _, err := c.open(); !errors.Is(err, store.ErrStoreFormat) {
		t.Error(err)
	}
}
