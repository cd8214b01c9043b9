package postgresstore

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// raceClaim returns a claim that can lose only to another claim.
func raceClaim(job string, slot int64) store.ClaimRequest {
	q := claimOf(job, slot)
	q.Overlap = store.OverlapAllow
	q.MaxLate = store.MaxBound
	q.MaxEarly = store.MaxBound
	return q
}

// oneWinner lets six instances from open race for the slots of one job, and then for one slot of as
// many jobs. Exactly one claim of each run must be granted, and tokens must increase.
func oneWinner(t *testing.T, a *admin, open func() *postgresBackend, slots int) {
	var instances []*postgresBackend
	for range 6 {
		instances = append(instances, open())
	}
	first := time.Now().UnixMilli()

	t.Run("one by one", func(t *testing.T) {
		wins := make([][]store.Token, slots)
		var lock sync.Mutex
		var wait sync.WaitGroup
		for _, b := range instances {
			wait.Go(func() {
				for i := range slots {
					answer, err := b.Claim(t.Context(), raceClaim("j", first+int64(i)))
					if err != nil {
						testerr.Error(t, err)
					}
					if answer.Verdict == store.VerdictWon {
						lock.Lock()
						wins[i] = append(wins[i], answer.Token)
						lock.Unlock()
					}
				}
			})
		}
		wait.Wait()

		for i, w := range wins {
			// A slot may go unclaimed only if a newer one was granted first.
			newestIsUnclaimed := len(w) == 0 && i == slots-1
			if len(w) > 1 || newestIsUnclaimed {
				t.Errorf("slot %d was won %d times", i, len(w))
			}
		}
		if tokens := slices.Concat(wins...); !slices.IsSorted(tokens) || len(slices.Compact(tokens)) != len(tokens) {
			t.Errorf("tokens %v do not increase with the slots", tokens)
		}
	})

	t.Run("in batches", func(t *testing.T) {
		wins := make([]atomic.Int32, slots)
		var wait sync.WaitGroup
		for _, b := range instances {
			wait.Go(func() {
				for batch := range slices.Chunk(rand.Perm(slots), 7) {
					var qs []store.ClaimRequest
					for _, i := range batch {
						qs = append(qs, raceClaim(fmt.Sprint("j", i), first))
					}

					for k, r := range b.ClaimBatch(t.Context(), qs) {
						if r.Err != nil {
							t.Error(r.Err)
						}
						if r.Answer.Verdict == store.VerdictWon {
							wins[batch[k]].Add(1)
						}
					}
				}
			})
		}
		wait.Wait()

		for i := range wins {
			if n := wins[i].Load(); n != 1 {
				t.Errorf("job %d was won %d times", i, n)
			}
		}
	})

	checkTables(a)
}

// Concurrent batches of all operations, over existing and new jobs in any order, never deadlock.
// PostgreSQL would report a deadlock as an error after a second.
func TestBatchesDoNotDeadlock(t *testing.T) {
	set := testSettings(t)
	a := newAdmin(t, set)
	const jobs = 12
	now := time.Now().UnixMilli()

	var known sync.Map // maps a job and round to its grant
	var wait sync.WaitGroup
	for worker := range 4 {
		b := open(t, set)
		wait.Go(func() {
			for round := range 40 {
				order := rand.Perm(jobs)
				var qs []store.ClaimRequest
				for _, i := range order {
					// Half of the jobs are new in every fourth round.
					qs = append(qs, raceClaim(fmt.Sprint("j", i, "-", i%2*(round/4)), now+int64(round)))
				}

				for i, r := range b.ClaimBatch(t.Context(), qs) {
					switch {
					case r.Err != nil:
						t.Errorf("worker %d, round %d: %v", worker, round, r.Err)
					case r.Answer.Verdict == store.VerdictWon:
						known.Store(qs[i].Job, store.FinishRequest{Job: qs[i].Job, Slot: qs[i].Slot, Token: r.Answer.Token, Outcome: store.OutcomeSuccess})
					}
				}
				renewAndFinish(t, b, &known)
			}
		})
	}
	wait.Wait()
	checkTables(a)
}

// renewAndFinish renews the known runs and finishes half of them, in arbitrary order.
func renewAndFinish(t *testing.T, b *postgresBackend, known *sync.Map) {
	var beats []store.HeartbeatRequest
	var ends []store.FinishRequest
	known.Range(func(_, v any) bool {
		f := v.(store.FinishRequest)
		beats = append(beats, store.HeartbeatRequest{Job: f.Job, Slot: f.Slot, Token: f.Token, Lease: time.Minute})
		if rand.IntN(2) == 0 {
			ends = append(ends, f)
		}
		return true
	})
	rand.Shuffle(len(beats), func(i, k int) { beats[i], beats[k] = beats[k], beats[i] })
	rand.Shuffle(len(ends), func(i, k int) { ends[i], ends[k] = ends[k], ends[i] })

	for _, r := range b.HeartbeatBatch(t.Context(), beats) {
		if r.Err != nil {
			t.Error(r.Err)
		}
	}
	for _, r := range b.FinishBatch(t.Context(), ends) {
		if r.Err != nil {
			t.Error(r.Err)
		}
	}
}

// Heartbeats and finishes of other jobs, recalls and reads of one control record proceed while every
// claim connection waits for a lock.
func TestHeartbeatsDontWaitForClaims(t *testing.T) {
	set := testSettings(t)
	set.callTimeout = 5 * time.Minute // the pool grows slowly on a busy machine
	b := open(t, set)
	a := newAdmin(t, set)
	now := time.Now().UnixMilli()
	q := claimOf("free", now)
	won := mustClaim(t, b, q, store.VerdictWon)
	mustClaim(t, b, claimOf("stuck", now), store.VerdictWon)

	tx := a.hold("SELECT FROM job WHERE name = 'stuck' FOR UPDATE")
	defer tx.Rollback(context.Background())
	var wait sync.WaitGroup
	for range 2 * set.poolSize {
		wait.Go(func() {
			if r, err := b.Claim(t.Context(), claimOf("stuck", now)); err != nil || r.Verdict != store.VerdictRunning {
				t.Errorf("stuck claim: %+v, %v", r, err)
			}
		})
	}
	stuck := set.poolSize - 1 // one connection is reserved
	awaitBlocked(a, stuck)

	if r, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(r.Runs) != 2 {
		t.Errorf("recall: %+v, %v; want two runs", r, err)
	}
	if _, err := b.GetControl(t.Context(), store.GetControlRequest{Keys: []string{"key"}}); err != nil {
		t.Errorf("control read: %v", err)
	}

	for range 10 {
		mustRenew(t, b, store.HeartbeatRequest{Job: "free", Slot: now, Token: won.Token, Lease: time.Minute})
	}
	mustFinish(t, b, store.FinishRequest{Job: "free", Slot: now, Token: won.Token, Outcome: store.OutcomeSuccess}, true)
	if n := len(blocked(a)); n != stuck {
		t.Errorf("%d claims are still stuck; want %d", n, stuck)
	}

	if err := tx.Rollback(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	wait.Wait()
}

// A heartbeat proceeds while finishes that wait for a lock occupy their connections.
func TestHeartbeatsDontWaitForFinishes(t *testing.T) {
	set := testSettings(t)
	set.callTimeout = 5 * time.Minute // the pool grows slowly on a busy machine
	b := open(t, set)
	a := newAdmin(t, set)
	now := time.Now().UnixMilli()
	free := mustClaim(t, b, claimOf("free", now), store.VerdictWon)
	stuck := mustClaim(t, b, claimOf("stuck", now), store.VerdictWon)

	var wait sync.WaitGroup
	defer wait.Wait()
	tx := a.hold("SELECT FROM job WHERE name = 'stuck' FOR UPDATE")
	defer tx.Rollback(context.Background())
	for range set.heartbeatPoolSize {
		wait.Go(func() {
			end := store.FinishRequest{Job: "stuck", Slot: now, Token: stuck.Token, Outcome: store.OutcomeSuccess}
			if _, err := b.Finish(t.Context(), end); err != nil {
				t.Errorf("stuck finish: %v", err)
			}
		})
	}
	awaitBlocked(a, set.heartbeatPoolSize)
	mustRenew(t, b, store.HeartbeatRequest{Job: "free", Slot: now, Token: free.Token, Lease: time.Minute})
}
