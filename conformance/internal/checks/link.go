package checks

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// linkChecks tests lost and delayed messages between a plugin and its store.
var linkChecks = []kit.Check{{
	ID:       "link/lost-answers",
	Promises: []string{"R-ERROR-3", "R-CLAIM-2", "R-CLAIM-1"},
	Says: "claims reach the store, but the responses are dropped: " +
		"each call returns unknown or won, and other processes see the run as taken; " +
		"a retry with the same claim id, through any process, returns the same grant, and there is one attempt",
	Causes: "the driver retries on its own and mistakes its first claim for another instance's; " +
		"a call without a response is reported as refused or not applied",
	Needs: kit.NeedLink,
	Limit: 2 * time.Minute,
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()
		others := r.Open(2)
		lost := 0
		for n := 0; n < 10 && lost < 4; n++ {
			job := r.Job(fmt.Sprintf("j%d", n))
			awaitClaim(r, c)                        // the previous round may have closed the connection
			complete(c, r.Ask(job+" warm", 0, "a")) // complete any one-time setup first

			var warm kit.Grant
			countedCall := func() { warm = c.Win(r.Ask(job+" counted", 0, "a")) }
			dropLast := n%3 < 2 // two rounds of three
			fault, dropsAll := loseAnswer(r, link, dropLast, countedCall)
			c.Record(warm, store.OutcomeSuccess, "")
			req := r.Ask(job, 0, "a")

			var a kit.Claimed
			var err error
			claim := func(ctx context.Context) { a, err = c.TryClaimContext(ctx, req) }
			answered := callWithFault(r, link, fault, swallowed, claim)
			if err == nil && !dropsAll { // the call needed fewer round trips than the counted one, so no response was dropped
				link.Mend()
				c.Want(req, a, store.VerdictWon)
				continue
			}
			if err == nil {
				r.Fatalf("all responses of the store were dropped: want an error from the claim, got the verdict %v", a.Verdict)
			}

			// The claim reached the store if another process sees the run as taken.
			seen := false
			if answered {
				rival := others[0].Refused(r.Ask(job, 0, "b"), store.VerdictWon, takenVerdict(r))
				seen = rival.Verdict != store.VerdictWon
			}
			link.Mend()
			if !seen { // the outcome of the claim is unknown, so any later result would be legal
				r.Sleep(responseTimeout)
				continue
			}

			lost++
			wantUnknownOutcome(r, "a claim", err)
			g := others[1].Win(req)
			wantSameGrant(r, g, retryUntilResponse(r, c, 1, c.TryClaimContext, req))
			wantOnlyAttempt(r, others[0], g)
			others[0].Record(g, store.OutcomeSuccess, "")
		}

		if lost < 2 {
			r.Inconclusive("too few lost responses to draw a conclusion: "+
				"in 10 tries, only %d claims reached the store; want at least 2",
				lost)
		}
		r.Figure("lost responses", "%d", lost)
	},
}, {
	ID:       "link/lost-finish",
	Promises: []string{"R-ERROR-3", "R-FINISH-2"},
	Says: "the responses to a heartbeat and a finish are dropped: neither call returns lost; " +
		"the heartbeat renews the lease, the finish takes effect, and a repeated finish returns recorded",
	Causes: "a finish without a response is reported as lost; " +
		"the driver resends a finish, which is then treated as a second finish",
	Applies: promise.Lease,
	Needs:   kit.NeedLink,
	Limit:   2 * time.Minute,
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()
		other := r.Open(1)[0]
		lost := 0
		for n := 0; n < 10 && lost < 2; n++ {
			job := r.Job(fmt.Sprintf("j%d", n))
			warmUp(r, c)
			req := with(r.Ask(job, 0, "a"), leaseOf(2*kit.Long))
			g := c.Win(req)

			// Drop the response to a heartbeat.
			var beat kit.Renewal
			var err error
			renew := func(ctx context.Context) { beat, err = c.TryHeartbeatContext(ctx, g.Beat(4*kit.Long)) }
			callWithFault(r, link, link.Swallow, swallowed, renew)
			if err == nil && !beat.Renewed {
				r.Fatalf("a heartbeat of a live attempt whose response was dropped: want renewed or an error, got lost")
			}
			wantNotInvalid(r, "a heartbeat whose response was lost", err)

			u := other.Unfinished(job)
			renewed := len(u.Runs) == 1 && u.Runs[0].Left > 3*kit.Long
			link.Mend()
			wantSameGrant(r, g, retryUntilResponse(r, c, 1, c.TryClaimContext, req))
			if renewed {
				wantUnknownOutcome(r, "a heartbeat", err)
			}

			// Drop the response to a finish.
			warmUp(r, c)
			warm := c.Win(r.Ask(job+" counted", 0, "a"))
			dropLast := n%3 < 2 // two rounds of three
			fault, dropsAll := loseAnswer(r, link, dropLast, func() { c.Record(warm, store.OutcomeSuccess, "") })

			var end kit.Finished
			finish := func(ctx context.Context) { end, err = c.TryFinishContext(ctx, g.End(store.OutcomeSuccess, "text")) }
			callWithFault(r, link, fault, swallowed, finish)
			if err == nil && !end.Recorded {
				r.Fatalf("a finish of a live attempt whose response was dropped: want recorded or an error, got lost")
			}
			wantNotInvalid(r, "a finish whose response was lost", err)

			attempt, _ := findAttempt(other, g)
			link.Mend()
			wasDropped := err != nil || dropsAll
			if attempt.Status == store.StatusSuccess && wasDropped {
				lost++
				wantUnknownOutcome(r, "a finish", err)
			}

			other.Record(g, store.OutcomeSuccess, "text")
			awaitFinish(r, c, 1, g)
			wantAttempt(r, other, g, store.StatusSuccess, notHandedOver)
		}

		if lost == 0 {
			r.Inconclusive("in 10 tries, no finish both reached the store and lost its response")
		}
		r.Figure("lost responses to a finish", "%d", lost)
	},
}, {
	ID:       "link/late-claim",
	Promises: []string{"R-CLAIM-7", "R-CLAIM-1"},
	Says: "a claim is delayed in the network while a retry through another process wins and ends the attempt (with a handover on a lease backend); " +
		"the delayed copy then arrives and changes nothing",
	Causes: "After is ignored; a delayed copy overwrites the winner's record",
	Needs:  kit.NeedLink | kit.NeedHistory,
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()
		other := r.Open(1)[0]
		late := 0
		for n := range 4 {
			job := r.Job(fmt.Sprintf("j%d", n))
			awaitClaim(r, c)
			complete(c, r.Ask(job+" warm", 0, "a"))

			req := r.Ask(job, 0, "a")
			claim := func(ctx context.Context) error {
				_, err := c.TryClaimContext(ctx, req)
				return err
			}
			if sendDelayed(r, link, claim) {
				late++
			}

			// In odd rounds another instance claims first. In even rounds the same claim is resent.
			again := req
			if n%2 == 1 {
				again.ID = store.NewClaimID()
				again.Instance = "b"
			}

			g := other.Win(again)
			if r.Leases() {
				other.Record(g, store.OutcomeReleased, "")
			} else {
				other.Record(g, store.OutcomeSuccess, "")
			}

			before := other.History(job)
			link.Mend()
			r.Sleep(deliveryDelay)
			wantUntouched(r, other, job, before, "a copy of a claim that arrived after its attempt was over")
			if r.Leases() {
				wantRecalled(r, other, "after a late copy of the claim of an attempt that was handed over", g,
					recalled{open: false, counted: 0, newest: r.Slot(0)})
				complete(other, g.Next("c"))
			}
		}

		if late < 2 {
			r.Inconclusive("too few delayed claims to draw a conclusion: "+
				"only %d of 4 were held in the network; want at least 2",
				late)
		}
		r.Figure("late copies", "%d", late)
	},
}, {
	ID:       "link/late-messages",
	Promises: []string{"R-TOKEN-3", "R-FINISH-3", "R-LEASE-6"},
	Says: "a holder's heartbeat and finish are delayed in the network until the run has been taken over: " +
		"when they arrive, they neither extend nor end the new holder's attempt",
	Causes:  "heartbeats or finishes are matched by job and slot but not by token",
	Applies: promise.Lease,
	Needs:   kit.NeedLink,
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()
		procs := r.Open(2)
		warm := c.Renew(c.Win(r.Ask(r.Job("warm"), 0, "a")), kit.Long)
		c.Record(warm, store.OutcomeSuccess, "")

		job := r.Job("j")
		a := c.Win(with(r.Ask(job, 0, "a"), leaseOf(r.Lease())))
		renewAndFinish := func(ctx context.Context) error {
			var beat, end error
			concurrently(r,
				func() { _, beat = c.TryHeartbeatContext(ctx, a.Beat(kit.Long)) },
				func() { _, end = c.TryFinishContext(ctx, a.End(store.OutcomeSuccess, "too late")) })
			return errors.Join(beat, end)
		}
		if !sendDelayed(r, link, renewAndFinish) {
			r.Inconclusive("neither a heartbeat nor a finish was delayed in the network")
		}

		r.SleepUntil(a.OverBy())
		b := procs[0].Win(with(a.Next("b"), leaseOf(4*r.Lease())))

		link.Mend()
		r.Sleep(min(deliveryDelay, r.Lease()))
		if u := procs[1].Unfinished(job); u.Returned.Before(b.HoldsUntil()) {
			wantListed(r, u, b)
		}
		wantAttempt(r, procs[1], a, store.StatusInterrupted, notHandedOver)

		r.SleepUntil(b.OverBy())
		complete(procs[1], b.Next("c"))
	},
}}

// responseTimeout is how long a caller waits for a response that is not expected to arrive.
const responseTimeout = 300 * time.Millisecond

// faultHitTimeout bounds the wait for an injected link fault to affect a call.
const faultHitTimeout = 5 * time.Second

// swallowed and held return the amount of traffic that the corresponding fault has affected.
func swallowed(t kit.Traffic) int64 { return t.Swallowed }
func held(t kit.Traffic) int64      { return t.Held }

// callWithFault injects a link fault and makes a call. It cancels the call responseTimeout after
// the fault first affects traffic, which can take a while on a slow machine. It reports whether the
// fault affected any traffic.
func callWithFault(r *kit.Run, link kit.Link, fault func(), affected func(kit.Traffic) int64, call func(ctx context.Context)) bool {
	before := affected(link.Traffic())
	hasHit := func() bool { return affected(link.Traffic()) > before }

	fault()
	ctx, giveUp := r.Within(faultHitTimeout)
	concurrently(r, func() {
		defer giveUp()
		call(ctx)
	}, func() {
		defer giveUp()
		for !hasHit() && ctx.Err() == nil {
			r.Sleep(5 * time.Millisecond)
		}
		if ctx.Err() == nil {
			r.Sleep(responseTimeout)
		}
	})
	return hasHit()
}

// loseAnswer makes the call once to count its round trips, and returns a fault for the next call of
// that kind. The fault drops the responses from one round trip on: the last one, typically COMMIT,
// if dropLast is true, and otherwise a random one. dropsAll reports whether every response is dropped.
func loseAnswer(r *kit.Run, link kit.Link, dropLast bool, call func()) (fault func(), dropsAll bool) {
	before := link.Traffic().Answers
	call()

	roundTrips := int(link.Traffic().Answers - before)
	if roundTrips < 2 {
		return link.Swallow, true
	}

	delivered := roundTrips - 1
	if !dropLast {
		delivered = r.IntN(roundTrips)
	}
	return func() { link.SwallowAfter(delivered) }, delivered == 0
}

// awaitSwallowed waits until the link has dropped more than before. It returns false if ctx ends first.
func awaitSwallowed(ctx context.Context, r *kit.Run, link kit.Link, before int64) bool {
	for link.Traffic().Swallowed == before {
		if ctx.Err() != nil {
			return false
		}
		r.Sleep(2 * time.Millisecond)
	}
	return true
}

// wantUnknownOutcome fails if err claims that a call had no effect although the call reached the
// store.
func wantUnknownOutcome(r *kit.Run, what string, err error) {
	if err != nil && !store.IsUnknown(err) {
		r.Fatalf("%s reached the store, but its response was lost: "+
			"want an error for which store.IsUnknown is true, got %v",
			what, err)
	}
}

// warmUp sends concurrent claims, heartbeats and finishes, so that any one-time setup is complete
// on each of the process's connections.
func warmUp(r *kit.Run, c *kit.Client) {
	awaitClaim(r, c)
	r.Parallel(4, func(int) {
		g := c.Win(freshClaim(r))
		awaitHeartbeat(r, c, 1, g)
		awaitFinish(r, c, 1, g)
	})
}

// sendDelayed calls send while the link holds requests back, until the call is cancelled. It
// reports whether the link held anything.
func sendDelayed(r *kit.Run, link kit.Link, send func(ctx context.Context) error) bool {
	return callWithFault(r, link, link.Hold, held, func(ctx context.Context) {
		if err := send(ctx); err == nil {
			r.Fatalf("a request that never reached the store: want an error, got a response")
		}
	})
}

// deliveryDelay is how long a check waits for a released message to reach the store.
const deliveryDelay = 250 * time.Millisecond
