package redisstore

import (
	"fmt"
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// A history that is longer than maxHistoryRuns is returned in pages, complete and in order.
func TestLongHistory(t *testing.T) {
	for _, strategy := range []string{strategyLease, strategyScript, strategyStreamID} {
		b := open(t, fresh(t).with(options{"strategy": strategy, "historySize": 10_000}))
		const runs = 1234
		base := claimNow("j")
		for first := 0; first < runs; first += 50 {
			var qs []store.ClaimRequest
			for n := first; n < min(first+50, runs); n++ {
				q := base
				q.Slot += int64(n)
				q.ID = store.NewClaimID()
				q.HistorySize = 10_000
				q.Overlap = store.OverlapAllow
				qs = append(qs, q)
			}

			var ends []store.FinishRequest
			for i, r := range b.ClaimBatch(t.Context(), qs) {
				if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
					t.Fatalf("claim %d: %+v, %v", i, r.Answer, r.Err)
				}
				if i%25 > 0 { // leave every 25th run unfinished
					ends = append(ends, finishOf(qs[i], r.Answer, store.OutcomeSuccess))
				}
			}
			for i, r := range b.FinishBatch(t.Context(), ends) {
				if r.Err != nil || !r.Answer.Recorded {
					t.Fatalf("finish %d: %+v, %v", i, r.Answer, r.Err)
				}
			}
		}

		for _, limit := range []int{store.MaxHistory, 499, 100} {
			var all []store.Attempt
			q := store.HistoryRequest{Job: "j", Limit: limit}
			for {
				a, err := b.History(t.Context(), q)
				if err != nil || len(a.Attempts) > limit || len(a.Attempts) == 0 {
					t.Fatalf("%s: a page of %d has %d attempts, %v", strategy, limit, len(a.Attempts), err)
				}
				all = append(all, a.Attempts...)
				q.Page = a.Next
				if q.Page == "" {
					break
				}
			}

			if len(all) != runs || !slices.IsSortedFunc(all, func(a, b store.Attempt) int { return int(b.Slot - a.Slot) }) {
				t.Errorf("%s: in pages of %d the history has %d attempts, or is out of order; want %d", strategy, limit, len(all), runs)
			}
		}
	}
}

// Unfinished handles many jobs, with and without a filter.
func TestManyUnfinished(t *testing.T) {
	b := open(t, fresh(t))
	const jobs = unfinishedJobsPerPipeline + 100 // more than fit in one pipeline
	var qs []store.ClaimRequest
	for i := range jobs {
		qs = append(qs, claimNow(fmt.Sprintf("job %04d", i)))
	}
	for i, r := range b.ClaimBatch(t.Context(), qs) {
		if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
			t.Fatalf("claim %d: %+v, %v", i, r.Answer, r.Err)
		}
	}

	all, err := b.Unfinished(t.Context(), store.UnfinishedRequest{})
	if err != nil || len(all.Runs) != jobs || all.Runs[jobs-1].Job != qs[jobs-1].Job {
		t.Errorf("recall of all lists %d runs, %v; want %d", len(all.Runs), err, jobs)
	}

	some, err := b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{"job 0300", "none", "job 0007", "job 0300"}})
	if err != nil || len(some.Runs) != 2 {
		t.Fatalf("recall of two jobs lists %+v, %v; want two runs", some.Runs, err)
	}
	if some.Runs[0].Job != "job 0007" || some.Runs[1].Job != "job 0300" {
		t.Errorf("recall of two jobs lists %+v; want job 0007, then job 0300", some.Runs)
	}
}

func TestBatchIsEvaluatedInOrder(t *testing.T) {
	backendtest.BatchIsEvaluatedInOrder(t, open(t, fresh(t)))
}
