package postgresstore

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// TestBatchesAtOnce: instances claim some of the same jobs in one batch each, in any order,
// and finish them likewise. A slot has one winner, a job one run at a time, and no batch is
// in the way of another for ever.
func TestBatchesAtOnce(t *testing.T) {
	set := testSettings(t)
	const jobs, rounds = 20, 30
	type run struct {
		job  string
		slot int64
	}
	var mu sync.Mutex
	won, held := map[run]int{}, map[string]run{}
	var all sync.WaitGroup
	now := time.Now().UnixMilli()
	for i := range 4 {
		b := open(t, set)
		r := rand.New(rand.NewPCG(uint64(i), 1))
		all.Go(func() {
			for slot := now; slot < now+rounds; slot++ {
				var qs []store.ClaimRequest
				for _, j := range r.Perm(jobs)[:1+r.IntN(jobs)] {
					q := claimOf(fmt.Sprint("j", j), slot)
					q.Instance, q.HistorySize = fmt.Sprint(i), 3
					qs = append(qs, q)
				}
				var ends []store.FinishRequest
				for n, a := range b.ClaimBatch(t.Context(), qs) {
					if a.Err != nil {
						t.Error(a.Err)
					}
					if a.Answer.Verdict != store.VerdictWon {
						continue
					}
					is := run{qs[n].Job, slot}
					mu.Lock()
					if other, busy := held[is.job]; busy {
						t.Errorf("%v was granted while %v is held", is, other)
					}
					won[is]++
					held[is.job] = is
					mu.Unlock()
					ends = append(ends, store.FinishRequest{Job: is.job, Slot: slot, Token: a.Answer.Token, Outcome: store.OutcomeSuccess})
				}
				r.Shuffle(len(ends), func(i, j int) { ends[i], ends[j] = ends[j], ends[i] })
				mu.Lock()
				for _, q := range ends {
					delete(held, q.Job)
				}
				mu.Unlock()
				for n, a := range b.FinishBatch(t.Context(), ends) {
					if a.Err != nil || !a.Answer.Recorded {
						t.Errorf("finish of %+v: %+v", ends[n], a)
					}
				}
			}
		})
	}
	all.Wait()
	for is, n := range won {
		if n != 1 {
			t.Errorf("%v was granted %d times", is, n)
		}
	}
	if len(won) < jobs*rounds/10 {
		t.Errorf("only %d runs", len(won))
	}
	checkTables(newAdmin(t, set))
}
