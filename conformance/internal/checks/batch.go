package checks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
)

// batchChecks tests many concurrent calls through one process, which the host sends in batches.
var batchChecks = []kit.Check{{
	ID:       "batch/many-at-once",
	Promises: []string{"R-BATCH-1", "R-CLAIM-1"},
	Says: "five instances claim forty runs concurrently through one process, and each of the 200 claims is sent twice: " +
		"each run is granted to one instance, and every caller gets the response to its own claim both times; " +
		"then up to 256 runs are claimed, renewed and finished in one call each; " +
		"claims with different settings are sent in one call, and each is evaluated and stored with its own",
	Causes: "the responses of a batch are in a different order than its items; all claims of a run share one response; " +
		"a query or statement has a limit that the batch exceeds; a statement cannot handle the same record twice; " +
		causeSharedSettings,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		const runs, claimants = 40, 5
		perBurst := burstSize(r, c, runs, 2*claimants)

		bursts := make([]sync.WaitGroup, runs) // by run/perBurst; holds the claims of a burst until all are ready
		for run := range runs {
			bursts[run/perBurst].Add(claimants)
		}

		inBursts(r, runs, perBurst, func(run int) {
			ready := &bursts[run/perBurst]
			var claims [claimants]kit.Grant // valid only for the claims that win
			defer wantAtMostOneWinner(r, claims[:])

			r.Parallel(claimants, func(i int) {
				req := r.Ask(r.Job(fmt.Sprintf("j%d", run)), run, fmt.Sprintf("i%d-%d", run, i))
				ready.Done()
				ready.Wait()

				var a, b kit.Claimed
				sendFirst := func() {
					a = c.Claim(req)
					claims[i] = kit.Grant{Claimed: a, Req: req}
				}
				sendCopy := func() { b = c.Claim(req) }
				concurrently(r, sendFirst, sendCopy)

				if a.Verdict != b.Verdict || a.Attempt != b.Attempt || a.Token != b.Token {
					r.Fatalf("two concurrent copies of a claim must get the same response: "+
						"got %v, attempt %d, token %d, and %v, attempt %d, token %d",
						a.Verdict, a.Attempt, a.Token, b.Verdict, b.Attempt, b.Token)
				}
				c.Want(req, a, store.VerdictWon, takenVerdict(r))
			})

			g := winner(r, claims[:])
			for _, a := range claims {
				if a.Verdict == store.VerdictRunning && a.Holder != g.Req.Instance {
					r.Fatalf("the verdict running must name the holder: want %s, got %s", g.Req.Instance, a.Holder)
				}
			}
			wantSameGrant(r, g, c.Claim(g.Req))
		})

		checkLargestBatches(r, c, min(perBurst*2*claimants, maxBatchSize))
		checkMixedBatches(r, c)
	},
}, {
	ID:       "batch/bad-neighbour",
	Promises: []string{"R-BATCH-1"},
	Says: "sixty claims are sent concurrently through one process, and every third reuses the claim id of another run: " +
		"those are invalid, and the others are granted",
	Causes:  "the whole batch runs in one transaction; the first error aborts the batch",
	Applies: promise.Lease,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		g := c.Win(r.Ask(r.Job("held"), 0, "a"))

		// A backend may evaluate the claims that share an id one after another.
		const n = 60
		inBursts(r, n, burstSize(r, c, n, 1), func(i int) {
			req := r.Ask(r.Job(fmt.Sprintf("j%d", i)), 0, fmt.Sprintf("i%d", i))
			bad := i%3 == 0
			if bad {
				req.ID = g.Req.ID
			}

			a, err := c.TryClaim(req)
			fail := r.Fatalf // a batch that is aborted by an invalid item is often reported as not applied
			if transient.Unavailable(err) || transient.Throttled(err) {
				fail = r.Overdue
			}

			switch {
			case bad && !errors.Is(err, store.ErrInvalid):
				fail("a batched claim that reuses the claim id of another job: want store.ErrInvalid, got %v, error %v",
					a.Verdict, err)
			case !bad && (err != nil || a.Verdict != store.VerdictWon):
				fail("a valid claim batched with invalid ones: want won, got %v, error %v", a.Verdict, err)
			}
		})

		wantSameGrant(r, g, c.Claim(g.Req))
	},
}, {
	ID:       "batch/finishes",
	Promises: []string{"R-BATCH-1", "R-FINISH-1"},
	Says: "sixty runs are renewed and then finished concurrently through one process, each twice, some with a wrong token: " +
		"those calls return lost, and every other run gets its own lease and its own outcome",
	Causes: "the responses of a batch are in a different order than its items; " +
		"the lease or outcome of one item is written to all; a statement cannot handle the same record twice",
	Applies: promise.Lease,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		const n = 60

		grants := make([]kit.Grant, n)
		perBurst := burstSize(r, c, n, 2)
		inBursts(r, n, perBurst, func(i int) {
			grants[i] = c.Win(r.Ask(r.Job(fmt.Sprintf("j%d", i)), 0, fmt.Sprintf("i%d", i)))
		})

		// Every fifth run uses a wrong token. Calls 2*i and 2*i+1 both belong to run i.
		hasWrongToken := func(i int) bool { return i%5 == 2 }
		beats := make([]kit.Renewal, 2*n)
		leaseLength := func(i int) time.Duration { return kit.Long + time.Duration(i)*time.Minute }
		inBursts(r, 2*n, 2*perBurst, func(call int) {
			i := call / 2
			beat := grants[i].Beat(leaseLength(i))
			if hasWrongToken(i) {
				beat.Token++
			}

			beats[call] = c.Heartbeat(beat)
			if beats[call].Renewed == hasWrongToken(i) {
				r.Fatalf("concurrent heartbeat %d of %d must renew only with the correct token: "+
					"wrong token is %v, but Renewed is %v",
					i, n, hasWrongToken(i), !hasWrongToken(i))
			}
		})

		// A renewed lease ends no later than its length after the later of the two heartbeats.
		for i, g := range grants {
			if !hasWrongToken(i) {
				g.Req.Lease = leaseLength(i)
				g.Called = beats[2*i].Called
				g.Returned = beats[2*i].Returned
				if other := beats[2*i+1]; other.Returned.After(g.Returned) {
					g.Returned = other.Returned
				}
			}
			wantListed(r, c.Unfinished(g.Req.Job), g)
		}

		inBursts(r, 2*n, 2*perBurst, func(call int) {
			i := call / 2
			end := grants[i].End(endings[i%3], fmt.Sprintf("text %d", i))
			if hasWrongToken(i) {
				end.Token++
			}

			if a := c.Finish(end); a.Recorded == hasWrongToken(i) {
				r.Fatalf("concurrent finish %d of %d must be recorded only with the correct token: "+
					"wrong token is %v, but Recorded is %v",
					i, n, hasWrongToken(i), a.Recorded)
			}
		})

		for i, g := range grants {
			if hasWrongToken(i) {
				wantAttempt(r, c, g, store.StatusRunning, notHandedOver)
				continue
			}
			a := wantAttempt(r, c, g, endings[i%3].Status(), notHandedOver)
			if a.Error != fmt.Sprintf("text %d", i) {
				r.Fatalf("error text of run %d: want \"text %d\", got %q", i, i, a.Error)
			}
		}
	},
}}

// maxBatchSize is the largest number of requests that a host sends in one call.
const maxBatchSize = 256

// checkLargestBatches sends each kind of write for n runs in one call.
func checkLargestBatches(r *kit.Run, c *kit.Client, n int) {
	send := c.Batches()
	if send.Claim == nil || send.Heartbeat == nil || send.Finish == nil {
		return
	}

	var claims, rivals []store.ClaimRequest
	for i := range n {
		job := r.Job(fmt.Sprint("large", i))
		claims = append(claims, r.Ask(job, 0, "a"))
		rivals = append(rivals, r.Ask(job, 0, "b"))
	}

	wantVerdicts := func(reqs []store.ClaimRequest, want store.Verdict) []store.Result[store.ClaimAnswer] {
		isWanted := func(a store.ClaimAnswer) bool { return a.Verdict == want }
		return wantBatch(r, "claims", want.String(), send.Claim, reqs, isWanted)
	}

	var beats []store.HeartbeatRequest
	var ends []store.FinishRequest
	for i, result := range wantVerdicts(claims, store.VerdictWon) {
		g := kit.Grant{Claimed: kit.Claimed{ClaimAnswer: result.Answer}, Req: claims[i]}
		beats = append(beats, g.Beat(kit.Long))
		ends = append(ends, g.End(store.OutcomeSuccess, ""))
	}

	if r.Leases() {
		wantBatch(r, "heartbeats", "renewed", send.Heartbeat, beats, func(a store.HeartbeatAnswer) bool { return a.Renewed })
	}
	wantBatch(r, "finishes", "recorded", send.Finish, ends, func(a store.FinishAnswer) bool { return a.Recorded })
	wantVerdicts(rivals, store.VerdictFinished)
}

// wantBatch sends reqs in one call, and fails unless isWanted accepts every response.
func wantBatch[Q, A any](
	r *kit.Run, what, want string,
	send func(context.Context, []Q) []store.Result[A], reqs []Q, isWanted func(A) bool,
) []store.Result[A] {
	results := send(r.Context(), reqs)

	// A busy backend may refuse some items, which the host then resends. A backend that refuses the
	// whole batch would refuse it again.
	hasProgress := slices.ContainsFunc(results, func(result store.Result[A]) bool { return result.Err == nil })
	for i, result := range results {
		if hasProgress && errors.Is(result.Err, store.ErrNotApplied) {
			result = send(r.Context(), reqs[i:i+1])[0]
			results[i] = result
		}

		if transient.NamesOverload(result.Err) {
			r.Inconclusive("a batch of %d %s: %v", len(reqs), what, result.Err)
		}
		if result.Err != nil || !isWanted(result.Answer) {
			r.Fatalf("item %d in a batch of %d %s: want %s, got %+v, error %v",
				i+1, len(reqs), what, want, result.Answer, result.Err)
		}
	}
	return results
}
