package record

import (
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
