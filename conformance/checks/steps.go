package checks

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// What checks ask, and the steps that many of them take.

// change makes a claim differ from the usual one, which is [kit.Run.Ask]'s.
type change func(*store.ClaimRequest)

// with is the claim, changed.
func with(req store.ClaimRequest, changes ...change) store.ClaimRequest {
	for _, c := range changes {
		c(&req)
	}
	return req
}

func at(slot int64) change           { return func(q *store.ClaimRequest) { q.Slot = slot } }
func following(attempt int) change   { return func(q *store.ClaimRequest) { q.After = attempt } }
func leaseOf(d time.Duration) change { return func(q *store.ClaimRequest) { q.Lease = d } }
func maxAttempts(n int) change       { return func(q *store.ClaimRequest) { q.MaxAttempts = n } }
func keeping(runs int) change        { return func(q *store.ClaimRequest) { q.HistorySize = runs } }
func allow(q *store.ClaimRequest)    { q.Overlap = store.OverlapAllow }
func skip(q *store.ClaimRequest)     { q.Overlap = store.OverlapSkip }
func punctual(q *store.ClaimRequest) { q.MaxEarly, q.MaxLate = 0, 0 }

// beside is a claim of a slot that may run beside others, by an instance of its own.
func beside(r *kit.Run, job string, slot int) store.ClaimRequest {
	return with(r.Ask(job, slot, fmt.Sprintf("i%d", slot)), allow)
}

// freshClaim is a claim of a job that nobody has named yet.
func freshClaim(r *kit.Run) store.ClaimRequest {
	return r.Ask(r.Job(store.NewClaimID().String()), 0, "a")
}

// everyWay are the claims of a run that was granted: through each process, by another instance
// and by the same, as a first attempt and as the next.
func everyWay(p []*kit.Client, g kit.Grant) iter.Seq2[*kit.Client, store.ClaimRequest] {
	return func(yield func(*kit.Client, store.ClaimRequest) bool) {
		for _, asker := range []string{"another", g.Req.Instance} {
			for _, c := range p {
				if !yield(c, with(g.Next(asker), following(0))) || !yield(c, g.Next(asker)) {
					return
				}
			}
		}
	}
}

// The outcomes that end a run, and all.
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

// takenAs is what a second asker is told of a run that another one holds.
func takenAs(r *kit.Run) store.Verdict {
	if r.Leases() {
		return store.VerdictRunning
	}
	return store.VerdictFinished
}

// another is a claim, by another instance, of a run that was granted. To a claim-only
// store it is a first one: one that says which attempt it follows is refused whatever
// the store remembers.
func another(r *kit.Run, g kit.Grant, instance string) store.ClaimRequest {
	req := g.Next(instance)
	if !r.Leases() {
		req.After, req.Reason = 0, store.ReasonScheduled
	}
	return req
}

// crash lets n attempts of a run be granted and run out.
func crash(r *kit.Run, c *kit.Client, ask store.ClaimRequest, n int) kit.Grant {
	ask.Lease = r.Lease() / 4
	g := c.Win(ask)
	for i := 1; ; i++ {
		r.SleepUntil(g.OverBy())
		if i == n {
			return g
		}
		g = c.Win(g.Next(fmt.Sprintf("i%d", i)))
	}
}

// contend claims through all processes at once. One must win, and the others be told one of
// these verdicts.
func contend(r *kit.Run, procs []*kit.Client, ask func(i int) store.ClaimRequest, others ...store.Verdict) kit.Grant {
	claims := make([]kit.Grant, len(procs)) // if they win
	defer wantAtMostOneWinner(r, claims)
	allowed := append(others, store.VerdictWon)
	r.Parallel(len(procs), func(i int) {
		req := ask(i)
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

const winnerCount = "%d of %d claims at once were granted; want exactly one"

// granted returns the claims that were won.
func granted(claims []kit.Grant) []kit.Grant {
	return slices.DeleteFunc(slices.Clone(claims), func(g kit.Grant) bool { return g.Verdict != store.VerdictWon })
}

// winner is the one of these claims that was granted, with the attempt that it asked for.
func winner(r *kit.Run, claims []kit.Grant) kit.Grant {
	won := granted(claims)
	if len(won) != 1 {
		r.Fatalf(winnerCount, len(won), len(claims))
	}
	if g := won[0]; g.Attempt != g.Req.After+1 {
		r.Fatalf("a claim after attempt %d was granted attempt %d", g.Req.After, g.Attempt)
	}
	return won[0]
}

// takeOver lets the grant's lease end and takes the run over, with a long lease.
func takeOver(r *kit.Run, c *kit.Client, g kit.Grant, instance string) kit.Grant {
	r.SleepUntil(g.OverBy())
	return c.Win(with(g.Next(instance), leaseOf(kit.Long)))
}

// storeNow is the store's clock, Unix milliseconds.
func storeNow(r *kit.Run, c *kit.Client) int64 {
	now := c.HistoryPage(store.HistoryRequest{Job: r.Job("clock"), Limit: 1}).Now
	if now == 0 {
		r.Fatalf("a lease store judges on its clock, and its answer carries no now")
	}
	return now
}

func msSpan(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

// succeed asks for the attempt after g through all these processes until one of
// them is granted it, and judges the moment of that by g's lease.
func succeed(r *kit.Run, procs []*kit.Client, g kit.Grant) kit.Grant {
	claims := make([]kit.Grant, len(procs)) // the last of each
	defer wantAtMostOneWinner(r, claims)
	r.Parallel(len(procs), func(i int) {
		for {
			req := g.Next(fmt.Sprintf("w%d", i))
			a := procs[i].Refused(req, store.VerdictWon, store.VerdictRunning)
			claims[i] = kit.Grant{Claimed: a, Req: req}
			if a.Verdict == store.VerdictWon {
				judgeEnd(r, g, a)
				return
			}
			if a.Attempt > g.Attempt {
				return // another of the processes was first
			}
			if a.Called.After(g.OverBy()) {
				r.Fatalf("the lease of %v that attempt %d got is still in the way %v after it must be over", g.Req.Lease, g.Attempt, kit.Wait(a.Called.Sub(g.OverBy())))
			}
			r.Sleep(r.Lease() / 80)
		}
	})
	return winner(r, claims)
}

// judgeEnd fails if a was granted while the lease of g must still hold: by the
// clock of this process, and more sharply by the store's.
func judgeEnd(r *kit.Run, g kit.Grant, a kit.Claimed) {
	if early := g.HoldsUntil().Sub(a.Returned); early > 0 {
		r.Fatalf("attempt %d was granted at least %v before the lease of %v of attempt %d can be over", a.Attempt, kit.Wait(early), g.Req.Lease, g.Attempt)
	}
	const reading = 2 // ms by which a store may read its clock apart from its decision
	if g.Now > 0 && a.Now > 0 && a.Now-g.Now < g.Req.Lease.Milliseconds()-reading {
		r.Fatalf("attempt %d was granted %d ms after the lease of %v of attempt %d began, by the store's own now", a.Attempt, a.Now-g.Now, g.Req.Lease, g.Attempt)
	}
}

// sideBySide is [kit.Run.Parallel] for different things.
func sideBySide(r *kit.Run, things ...func()) {
	r.Parallel(len(things), func(i int) { things[i]() })
}

// soon reports whether something comes to be so within five seconds.
func soon(r *kit.Run, so func() bool) bool {
	for end := time.Now().Add(5 * time.Second); !so(); r.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}
