package record

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// Times are formatted and parsed exactly as package time does with the layout msText.
func TestTimeEncoding(t *testing.T) {
	for _, at := range []ms{-1, 0, 7, ms(noon), ms(noon) + 90, 253402300799999} {
		text, _ := at.AppendText(nil)
		var back ms
		if err := back.UnmarshalText(text); err != nil || back != at || string(text) != store.Time(int64(at)).Format(msText) {
			t.Errorf("%d is formatted as %s and parsed as %d, %v", at, text, back, err)
		}
	}

	for _, bad := range []string{"", "2026-02-30T00:00:00.000Z", "2026-02-01T00:00:00Z", "2026-02-01T00:00:00+01:00"} {
		if new(ms).UnmarshalText([]byte(bad)) == nil {
			t.Errorf("%q was parsed; want an error", bad)
		}
	}
}

// BenchmarkCodec decodes and encodes the record of a running job, as every call does.
func BenchmarkCodec(b *testing.B) {
	p := loadJob(nil, "job.n.j", "j")
	for n := range int64(10) {
		q := newClaim("j", noon+n*3_600_000)
		if a, err := p.Claim(q.Slot, &q, nil); err != nil || a.Verdict != store.VerdictWon {
			b.Fatalf("Claim = %+v, %v; want a grant", a, err)
		}
	}

	f := recordMap{p.key: p.encode()}
	b.ReportAllocs()
	for b.Loop() {
		loadJob(f, p.key, p.name).encode()
	}
}

// Version 1 of package json wrote the oldest stored records, so both versions must agree.
func TestBothLibrariesReadTheSame(t *testing.T) {
	for _, text := range []string{"<&>\"\\", "\x00\b\f\x7f", "\u2028\U0001F600", "a\xff\xc3", "\xed\xa0\x80"} {
		q := newClaim(text, noon)
		var ours, theirs store.ClaimRequest
		written, err := json.Marshal(q)
		err = errors.Join(err, unmarshalStrict(written, &ours), json.Unmarshal(marshalRequests(q), &theirs))
		q.Job = string([]rune(text)) // encoding replaces invalid UTF-8
		if err != nil || ours != q || theirs != q {
			t.Errorf("%q: this package decodes %+v, encoding/json %+v, %v", text, ours, theirs, err)
		}
	}
}

func TestNewerCellWhoseFormatComesLast(t *testing.T) {
	c := Cell{Record: Record{"job.n.j", []byte(`{"aside":[],"cell":2}`)}}
	if _, err := c.decode(); !errors.Is(err, store.ErrStoreFormat) {
		t.Error(err)
	}
}
