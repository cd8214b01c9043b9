package sqlitestore

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// BenchmarkFinish measures finishing 64 runs in one transaction, excluding their claims.
func BenchmarkFinish(b *testing.B) {
	l := newLoad(b)
	for b.Loop() {
		b.StopTimer()
		fs := l.claim(b, 64)
		b.StartTimer()
		l.finish(b, fs)
	}
	b.ReportMetric(float64(b.N*64)/b.Elapsed().Seconds(), "finishes/s")
}

// BenchmarkUnfinished recalls 64 unfinished runs.
func BenchmarkUnfinished(b *testing.B) {
	l := newLoad(b)
	l.claim(b, 64)
	for b.Loop() {
		if a, err := l.Unfinished(b.Context(), store.UnfinishedRequest{}); err != nil || len(a.Runs) != 64 {
			b.Fatal(len(a.Runs), err)
		}
	}
}

// BenchmarkHistory recalls a history of 100 runs.
func BenchmarkHistory(b *testing.B) {
	backend := open(b, testSettings(b))
	for i := range int64(100) {
		q := claimOf("j", time.Now().UnixMilli()-100+i)
		a := mustClaim(b, backend, q, store.VerdictWon)
		mustFinish(b, backend, store.FinishRequest{Job: "j", Slot: q.Slot, Token: a.Token, Outcome: store.OutcomeSuccess}, true)
	}
	for b.Loop() {
		if n := len(history(b, backend, "j")); n != 100 {
			b.Fatal(n)
		}
	}
}
