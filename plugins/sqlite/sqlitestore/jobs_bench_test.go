package sqlitestore

import (
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// BenchmarkJobs measures reading the state of all of 10,000 jobs, and of one of them.
func BenchmarkJobs(b *testing.B) {
	backend := open(b, testSettings(b))
	const jobs = 10_000
	for i := 0; i < jobs; i += 1000 {
		var qs []store.ClaimRequest
		for k := range 1000 {
			q := claimOf(fmt.Sprint("reports/customer-", i+k), time.Now().UnixMilli())
			q.Schedule = "30 2 * * * Europe/Athens"
			qs = append(qs, q)
		}
		for k, r := range backend.ClaimBatch(b.Context(), qs) {
			if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
				b.Fatal(r)
			}
			if k%10 != 0 {
				f := store.FinishRequest{Job: qs[k].Job, Slot: qs[k].Slot, Token: r.Answer.Token, Outcome: store.OutcomeSuccess}
				backend.FinishBatch(b.Context(), []store.FinishRequest{f})
			}
		}
	}
	ask := func(b *testing.B, q store.JobsRequest, want int) {
		for b.Loop() {
			if a, err := backend.Jobs(b.Context(), q); err != nil || len(a.Jobs) != want {
				b.Fatal(len(a.Jobs), err)
			}
		}
	}
	b.Run("all", func(b *testing.B) { ask(b, store.JobsRequest{Limit: jobs}, jobs) })
	b.Run("one", func(b *testing.B) { ask(b, store.JobsRequest{Jobs: []string{"reports/customer-7"}}, 1) })
}
