package checks

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// This file has request builders and the steps that many checks share.

// claimOption modifies the default claim request from [kit.Run.Ask].
type claimOption func(*store.ClaimRequest)

// with returns a copy of req with the options applied.
func with(req store.ClaimRequest, changes ...claimOption) store.ClaimRequest {
	for _, c := range changes {
		c(&req)
	}
	return req
}

func at(slot int64) claimOption           { return func(q *store.ClaimRequest) { q.Slot = slot } }
func following(attempt int) claimOption   { return func(q *store.ClaimRequest) { q.After = attempt } }
func leaseOf(d time.Duration) claimOption { return func(q *store.ClaimRequest) { q.Lease = d } }
func maxAttempts(n int) claimOption       { return func(q *store.ClaimRequest) { q.MaxAttempts = n } }
func keeping(runs int) claimOption        { return func(q *store.ClaimRequest) { q.HistorySize = runs } }
func allow(q *store.ClaimRequest)         { q.Overlap = store.OverlapAllow }
func skip(q *store.ClaimRequest)          { q.Overlap = store.OverlapSkip }
func punctual(q *store.ClaimRequest)      { q.MaxEarly, q.MaxLate = 0, 0 }

// overlappingClaim returns a claim with OverlapAllow, from an instance that is named after the
// slot.
func overlappingClaim(r *kit.Run, job string, slot int) store.ClaimRequest {
	return with(r.Ask(job, slot, fmt.Sprintf("i%d", slot)), allow)
}

// freshClaim returns a claim for a new, unique job.
func freshClaim(r *kit.Run) store.ClaimRequest {
	return r.Ask(r.Job(store.NewClaimID().String()), 0, "a")
}

// competingClaims yields every kind of further claim of the run of g: through each process, from
// another instance and from the holder, as a first attempt and as the next attempt.
func competingClaims(procs []*kit.Client, g kit.Grant) iter.Seq2[*kit.Client, store.ClaimRequest] {
	return func(yield func(*kit.Client, store.ClaimRequest) bool) {
		for _, claimant := range []string{"another", g.Req.Instance} {
			for _, c := range procs {
				if !yield(c, with(g.Next(claimant), following(0))) || !yield(c, g.Next(claimant)) {
					return
				}
			}
		}
	}
}

// endings are the outcomes that end a run. allOutcomes also includes a release.
var (
	endings     = []store.Outcome{store.OutcomeSuccess, store.OutcomeFailed, store.OutcomeInterrupted}
	allOutcomes = append(endings, store.OutcomeReleased)
)

// complete wins a run and ends it as success.
func complete(c *kit.Client, req store.ClaimRequest) kit.Grant {
	g := c.Win(req)
	c.Record(g, store.OutcomeSuccess, "")
	return g
}

// handOver wins an attempt and releases it.
func handOver(c *kit.Client, req store.ClaimRequest) kit.Grant {
	g := c.Win(req)
	c.Record(g, store.OutcomeReleased, "")
	return g
}

// takenVerdict returns the verdict for a claim of a run that another instance holds.
func takenVerdict(r *kit.Run) store.Verdict {
	if r.Leases() {
		return store.VerdictRunning
	}
	return store.VerdictFinished
}

// rivalClaim returns another instance's claim of the run of g. For a claim-only store it claims a
// first attempt, because such a store refuses any claim with After set, whether or not it remembers
// the run.
func rivalClaim(r *kit.Run, g kit.Grant, instance string) store.ClaimRequest {
	req := g.Next(instance)
	if !r.Leases() {
		req.After = 0
		req.Reason = store.ReasonScheduled
	}
	return req
}

// crash wins n consecutive attempts of a run, lets each lease expire, and returns the last grant.
func crash(r *kit.Run, c *kit.Client, request store.ClaimRequest, n int) kit.Grant {
	request.Lease = r.Lease() / 4
	g := c.Win(request)
	for i := 1; ; i++ {
		r.SleepUntil(g.OverBy())
		if i == n {
			return g
		}
		g = c.Win(g.Next(fmt.Sprintf("i%d", i)))
	}
}

// contend sends one claim through each process concurrently and returns the winner. It fails unless
// exactly one claim wins and the rest return one of the verdicts in others.
func contend(r *kit.Run, procs []*kit.Client, newClaim func(i int) store.ClaimRequest, others ...store.Verdict) kit.Grant {
	claims := make([]kit.Grant, len(procs)) // valid only for the claims that win
	defer wantAtMostOneWinner(r, claims)
	allowed := append(others, store.VerdictWon)

	r.Parallel(len(procs), func(i int) {
		req := newClaim(i)
		claims[i] = kit.Grant{Claimed: procs[i].Refused(req, allowed...), Req: req}
	})
	return winner(r, claims)
}

// wantAtMostOneWinner fails if several of the claims were granted. Callers defer it, because
// a double grant is a violation even if another of the concurrent claims timed out.
func wantAtMostOneWinner(r *kit.Run, claims []kit.Grant) {
	if won := granted(claims); len(won) > 1 {
		r.Fatalf(winnerCount, len(won), len(claims))
	}
}

const winnerCount = "%d of %d concurrent claims were granted; want exactly one"

// granted returns the claims that were won.
func granted(claims []kit.Grant) []kit.Grant {
	return slices.DeleteFunc(slices.Clone(claims), func(g kit.Grant) bool { return g.Verdict != store.VerdictWon })
}

// winner returns the granted claim. It fails unless exactly one claim was granted, with the attempt
// number that it requested.
func winner(r *kit.Run, claims []kit.Grant) kit.Grant {
	won := granted(claims)
	if len(won) == 0 && !r.Leases() {
		r.Blame("the key lacks the slot or its seconds, so the grant of an earlier slot refuses every claim; " +
			"or all claims lose if they conflict")
	}
	if len(won) != 1 {
		r.Fatalf(winnerCount, len(won), len(claims))
	}
	if g := won[0]; g.Attempt != g.Req.After+1 {
		r.Fatalf("a claim with After %d must be granted the next attempt; got attempt %d", g.Req.After, g.Attempt)
	}
	return won[0]
}

// takeOver waits for the lease of g to expire and takes the run over with a long lease.
func takeOver(r *kit.Run, c *kit.Client, g kit.Grant, instance string) kit.Grant {
	r.SleepUntil(g.OverBy())
	return c.Win(with(g.Next(instance), leaseOf(kit.Long)))
}

// storeNow returns the store's current time in Unix milliseconds.
func storeNow(r *kit.Run, c *kit.Client) int64 {
	now := c.HistoryPage(store.HistoryRequest{Job: r.Job("clock"), Limit: 1}).Now
	if now == 0 {
		r.Fatalf("Now in a history response of a lease backend: want the store's current time, got 0")
	}
	return now
}

func msSpan(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

// pollForTakeover claims the attempt after g through all processes until one wins. It fails if the
// lease of g expired too early or too late.
func pollForTakeover(r *kit.Run, procs []*kit.Client, g kit.Grant) kit.Grant {
	claims := make([]kit.Grant, len(procs)) // the last claim of each process
	defer wantAtMostOneWinner(r, claims)
	r.Parallel(len(procs), func(i int) {
		for {
			req := g.Next(fmt.Sprintf("w%d", i))
			a := procs[i].Refused(req, store.VerdictWon, store.VerdictRunning)
			claims[i] = kit.Grant{Claimed: a, Req: req}

			if a.Verdict == store.VerdictWon {
				wantLeaseRespected(r, g, a)
				return
			}
			if a.Attempt > g.Attempt {
				return // another process won
			}
			if a.Called.After(g.OverBy()) {
				r.Fatalf("the lease of %v of attempt %d must have expired, "+
					"but a claim still returned running %v after its latest possible end",
					g.Req.Lease, g.Attempt, kit.Wait(a.Called.Sub(g.OverBy())))
			}
			r.Sleep(r.Lease() / 80)
		}
	})
	return winner(r, claims)
}

// wantLeaseRespected fails if a was granted before the lease of g can have expired, according to
// the local clock or, more precisely, the store's clock.
func wantLeaseRespected(r *kit.Run, g kit.Grant, a kit.Claimed) {
	if early := g.HoldsUntil().Sub(a.Returned); early > 0 {
		r.Fatalf("attempt %d was granted at least %v too early: the lease of %v of attempt %d cannot have expired yet",
			a.Attempt, kit.Wait(early), g.Req.Lease, g.Attempt)
	}

	const toleranceMillis = 2 // a store may read its clock separately from its decision
	if g.Now > 0 && a.Now > 0 && a.Now-g.Now < g.Req.Lease.Milliseconds()-toleranceMillis {
		r.Fatalf("attempt %d was granted after only %d ms on the store's clock; "+
			"want at least the lease of %v of attempt %d",
			a.Attempt, a.Now-g.Now, g.Req.Lease, g.Attempt)
	}
}

// concurrently runs the functions with [kit.Run.Parallel].
func concurrently(r *kit.Run, funcs ...func()) {
	r.Parallel(len(funcs), func(i int) { funcs[i]() })
}

// eventually reports whether cond becomes true within five seconds.
func eventually(r *kit.Run, cond func() bool) bool {
	end := time.Now().Add(5 * time.Second)
	for !cond() {
		if time.Now().After(end) {
			return false
		}
		r.Sleep(20 * time.Millisecond)
	}
	return true
}

// claimSpan returns the time over which faults must be spread to reach every step of a claim: the
// median duration of three claims through c, and at least minSpan. A fixed time would end before a
// claim has reached a distant store, or before a durable store has committed it.
func claimSpan(r *kit.Run, c *kit.Client, minSpan time.Duration) time.Duration {
	var durations []time.Duration
	for slot := range 3 {
		g := complete(c, r.Ask(r.Job("timed"), slot, "a"))
		durations = append(durations, g.Returned.Sub(g.Called))
	}

	slices.Sort(durations)
	return max(minSpan, durations[1])
}

// upTo returns a random duration in [0, d), in whole microseconds.
func upTo(r *kit.Run, d time.Duration) time.Duration {
	return time.Duration(r.IntN(int(d.Microseconds()))) * time.Microsecond
}
