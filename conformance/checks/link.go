package checks

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// linkChecks: the connection between a plugin and its store is broken on purpose.
var linkChecks = []kit.Check{{
	ID:       "link/lost-answers",
	Promises: []string{"R-ERROR-3", "R-CLAIM-2", "R-CLAIM-1"},
	Says:     "claims reach the store and its answers are thrown away: each call is unknown, or answered as won, and every other process sees the run as taken; asked again with the same claim id, through another process and through the same one, it is the same grant, and there is one attempt",
	Causes:   "a driver that sends again by itself, and then reads its own claim as another's; an unanswered call that is called refused or not applied",
	Needs:    kit.NeedLink,
	Limit:    2 * time.Minute,
	Do: func(r *kit.Run) {
		c, way := r.OpenLinked()
		others := r.Open(2)
		lost := 0
		for n := 0; n < 10 && lost < 4; n++ {
			job := r.Job(fmt.Sprintf("j%d", n))
			complete(c, r.Ask(job+" warm", 0, "a")) // what is only done once is done
			var warm kit.Grant
			fault, all := loseAnswer(r, way, n%3 < 2, func() { warm = c.Win(r.Ask(job+" counted", 0, "a")) })
			c.Record(warm, store.OutcomeSuccess, "")
			req := r.Ask(job, 0, "a")

			var a kit.Claimed
			var err error
			answered := struck(r, way, fault, swallowed, func(ctx context.Context) { a, err = c.TryClaimContext(ctx, req) })
			if err == nil && !all { // it took fewer answers than the one before
				way.Mend()
				c.Want(req, a, store.VerdictWon)
				continue
			}
			if err == nil {
				r.Fatalf("all answers of the store were thrown away, and the claim was answered %v", a.Verdict)
			}
			// It arrived, if the others see it.
			seen := answered && others[0].Refused(r.Ask(job, 0, "b"), store.VerdictWon, takenAs(r)).Verdict != store.VerdictWon
			way.Mend()
			if !seen { // it is not known what became of it; nothing that follows is wrong
				r.Sleep(patience)
				continue
			}
			lost++
			notRefused(r, "a claim", err)
			g := others[1].Win(req)
			same(r, g, answeredAgain(r, c, 1, c.TryClaimContext, req))
			wantOnly(r, others[0], g)
			others[0].Record(g, store.OutcomeSuccess, "")
		}
		if lost < 2 {
			r.Inconclusive("of 10 answers that were thrown away, %d were to a claim that had reached the store; that is too few to say anything", lost)
		}
		r.Figure("lost answers", "%d", lost)
	},
}, {
	ID:       "link/lost-finish",
	Promises: []string{"R-ERROR-3", "R-FINISH-2"},
	Says:     "the answers to a heartbeat and to a finish are thrown away: neither call says lost; the heartbeat renewed, the finish stands, and repeated it is recorded",
	Causes:   "an unanswered finish that is called lost; a finish that is sent again by the driver and judged as a second one",
	Applies:  promise.Lease,
	Needs:    kit.NeedLink,
	Limit:    2 * time.Minute,
	Do: func(r *kit.Run) {
		c, way := r.OpenLinked()
		other := r.Open(1)[0]
		lost := 0
		for n := 0; n < 10 && lost < 2; n++ {
			job := r.Job(fmt.Sprintf("j%d", n))
			warmUp(r, c)
			req := with(r.Ask(job, 0, "a"), leaseOf(2*kit.Long))
			g := c.Win(req)

			var beat kit.Renewal
			var err error
			struck(r, way, way.Swallow, swallowed, func(ctx context.Context) { beat, err = c.TryHeartbeatContext(ctx, g.Beat(4*kit.Long)) })
			if err == nil && !beat.Renewed {
				r.Fatalf("a heartbeat of a live attempt, whose answer was thrown away, is answered lost")
			}
			notInvalid(r, "a heartbeat whose answer was lost", err)
			u := other.Unfinished(job)
			renewed := len(u.Runs) == 1 && u.Runs[0].Left > 3*kit.Long
			way.Mend()
			same(r, g, answeredAgain(r, c, 1, c.TryClaimContext, req))
			if renewed {
				notRefused(r, "a heartbeat", err)
			}
			warmUp(r, c)

			warm := c.Win(r.Ask(job+" counted", 0, "a"))
			fault, all := loseAnswer(r, way, n%3 < 2, func() { c.Record(warm, store.OutcomeSuccess, "") })
			var end kit.Finished
			struck(r, way, fault, swallowed, func(ctx context.Context) { end, err = c.TryFinishContext(ctx, g.End(store.OutcomeSuccess, "text")) })
			if err == nil && !end.Recorded {
				r.Fatalf("a finish of a live attempt, whose answer was thrown away, is answered lost")
			}
			notInvalid(r, "a finish whose answer was lost", err)
			at, _ := attempt(other, g)
			way.Mend()
			if at.Status == store.StatusSuccess && (err != nil || all) {
				lost++
				notRefused(r, "a finish", err)
			}
			other.Record(g, store.OutcomeSuccess, "text")
			finishAgain(r, c, 1, g)
			wantAttempt(r, other, g, store.StatusSuccess, false)
		}
		if lost == 0 {
			r.Inconclusive("of 10 answers to a finish that were thrown away none was to one that had reached the store")
		}
		r.Figure("lost answers to a finish", "%d", lost)
	},
}, {
	ID:       "link/late-claim",
	Promises: []string{"R-CLAIM-7", "R-CLAIM-1"},
	Says:     "a claim is held up in the network, asked again through another process, won, and ended there (a lease backend hands over, then finishes); the copy that arrives then changes nothing",
	Causes:   "the attempt that a claim follows is not looked at; a late copy writes over the winner's record",
	Needs:    kit.NeedLink | kit.NeedHistory,
	Do: func(r *kit.Run) {
		c, way := r.OpenLinked()
		other := r.Open(1)[0]
		late := 0
		for n := range 4 {
			job := r.Job(fmt.Sprintf("j%d", n))
			mended(r, c)
			complete(c, r.Ask(job+" warm", 0, "a"))
			req := r.Ask(job, 0, "a")
			if heldUp(r, way, func(ctx context.Context) error {
				_, err := c.TryClaimContext(ctx, req)
				return err
			}) {
				late++
			}
			// Odd rounds: another instance was faster. Even ones: the same wish, sent again.
			again := req
			if n%2 == 1 {
				again.ID, again.Instance = store.NewClaimID(), "b"
			}
			g := other.Win(again)
			if r.Leases() {
				other.Record(g, store.OutcomeReleased, "")
			} else {
				other.Record(g, store.OutcomeSuccess, "")
			}
			before := other.History(job)
			way.Mend()
			r.Sleep(settle)
			wantUntouched(r, other, job, before, "a copy of a claim that arrived after its attempt was over")
			if r.Leases() {
				wantRecalled(r, other, "after a late copy of the claim of an attempt that was handed over", g, false, 0, r.Slot(0))
				complete(other, g.Next("c"))
			}
		}
		if late < 2 {
			r.Inconclusive("of 4 claims %d were held up in the network; that is too few to say anything", late)
		}
		r.Figure("late copies", "%d", late)
	},
}, {
	ID:       "link/late-messages",
	Promises: []string{"R-TOKEN-3", "R-FINISH-3", "R-LEASE-6"},
	Says:     "a runner's heartbeat and finish are held up in the network until another has taken the run over: arriving then, they neither prolong nor end what the new holder has",
	Causes:   "heartbeats or finishes that are judged by job and slot, and not by token",
	Applies:  promise.Lease,
	Needs:    kit.NeedLink,
	Do: func(r *kit.Run) {
		c, way := r.OpenLinked()
		p := r.Open(2)
		warm := c.Renew(c.Win(r.Ask(r.Job("warm"), 0, "a")), kit.Long)
		c.Record(warm, store.OutcomeSuccess, "")
		job := r.Job("j")
		a := c.Win(with(r.Ask(job, 0, "a"), leaseOf(r.Lease())))
		if !heldUp(r, way, func(ctx context.Context) error {
			var beat, end error
			sideBySide(r,
				func() { _, beat = c.TryHeartbeatContext(ctx, a.Beat(kit.Long)) },
				func() { _, end = c.TryFinishContext(ctx, a.End(store.OutcomeSuccess, "too late")) })
			return errors.Join(beat, end)
		}) {
			r.Inconclusive("neither a heartbeat nor a finish was held up in the network")
		}
		r.SleepUntil(a.OverBy())
		b := p[0].Win(with(a.Next("b"), leaseOf(4*r.Lease())))
		way.Mend()
		r.Sleep(min(settle, r.Lease()))
		if u := p[1].Unfinished(job); u.Returned.Before(b.HoldsUntil()) {
			wantListed(r, u, b)
		}
		wantAttempt(r, p[1], a, store.StatusInterrupted, false)
		r.SleepUntil(b.OverBy())
		complete(p[1], b.Next("c"))
	},
}}

// patience is how long a caller waits for an answer that does not come.
const patience = 300 * time.Millisecond

// struckWithin bounds how long a fault of a link may take to meet a call.
const struckWithin = 5 * time.Second

// swallowed and held count what a fault of a link has met.
func swallowed(t kit.Traffic) int64 { return t.Swallowed }
func held(t kit.Traffic) int64      { return t.Held }

// struck calls over a link with a fault. The caller's patience begins when the fault has
// met something of the call: on a slow machine that takes its time. It reports whether
// the fault has.
func struck(r *kit.Run, way kit.Link, fault func(), met func(kit.Traffic) int64, call func(ctx context.Context)) bool {
	before := met(way.Traffic())
	has := func() bool { return met(way.Traffic()) > before }
	fault()
	ctx, giveUp := r.Within(struckWithin)
	sideBySide(r, func() {
		defer giveUp()
		call(ctx)
	}, func() {
		defer giveUp()
		for !has() && ctx.Err() == nil {
			r.Sleep(5 * time.Millisecond)
		}
		if ctx.Err() == nil {
			r.Sleep(patience)
		}
	})
	return has()
}

// loseAnswer returns a fault that loses an answer to what call does: the last one, which
// is that to a COMMIT where the store is asked several times, or now and then another. It
// makes the call once, to count them.
func loseAnswer(r *kit.Run, way kit.Link, last bool, call func()) (fault func(), all bool) {
	before := way.Traffic().Answers
	call()
	later, can := way.(kit.LaterLink)
	n := int(way.Traffic().Answers - before)
	if !can || n < 2 {
		return way.Swallow, true
	}
	spare := n - 1
	if !last {
		spare = r.IntN(n)
	}
	return func() { later.SwallowAfter(spare) }, spare == 0
}

// notRefused fails if a call that may have taken effect says that it did not.
func notRefused(r *kit.Run, what string, err error) {
	if err != nil && !store.IsUnknown(err) {
		r.Fatalf("%s reached the store, and its answer was lost; the error must be of neither kind that says that nothing was done: %v", what, err)
	}
}

// warmUp uses every verb of the process's side of a run, on several connections if
// it has them: what has to be done once on each, is done.
func warmUp(r *kit.Run, c *kit.Client) {
	mended(r, c)
	r.Parallel(4, func(int) {
		g := c.Win(freshClaim(r))
		beatAgain(r, c, 1, g)
		finishAgain(r, c, 1, g)
	})
}

// heldUp calls over a link that holds requests back, until the call is given up,
// and reports whether something was held.
func heldUp(r *kit.Run, way kit.Link, send func(ctx context.Context) error) bool {
	return struck(r, way, way.Hold, held, func(ctx context.Context) {
		if err := send(ctx); err == nil {
			r.Fatalf("a request that never reached the store was answered")
		}
	})
}

// settle is how long a message that was let go gets to arrive.
const settle = 250 * time.Millisecond
