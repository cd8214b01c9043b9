package checks

import (
	"context"
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// clockChecks tests a store whose clock differs from the plugin's.
var clockChecks = only(promise.Lease, []kit.Check{{
	ID:       "clock/lateness",
	Promises: []string{"R-LEASE-7", "R-LATE-1", "R-LATE-2"},
	Says: "the store's clock is far from the local clock: " +
		"a slot at the store's current time is granted, and a slot at the local time is late or early by the difference",
	Causes: "lateness is evaluated on the clock of the plugin or the instance",
	Needs:  kit.NeedSkew,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		const bound = 5 * time.Second
		newClaim := func(job string, at time.Time) store.ClaimRequest {
			req := r.Ask(r.Job(job), 0, "a")
			req.Slot = at.UnixMilli()
			req.MaxLate = bound
			req.MaxEarly = bound
			return req
		}

		atLocalTime := c.Claim(newClaim("here", time.Now()))
		want := store.VerdictLate
		if r.Skew() < 0 {
			want = store.VerdictEarly
		}
		if atLocalTime.Verdict != want {
			r.Fatalf("the store's clock is %v ahead of the local clock; "+
				"claim of a slot at the local time: got %v, want %v",
				r.Skew(), atLocalTime.Verdict, want)
		}
		if off := (atLocalTime.By - r.Skew().Abs()).Abs(); off > 30*time.Second {
			r.Fatalf("the store's clock is %v ahead of the local clock, "+
				"so a slot at the local time must be off by that much; got %v by %v",
				r.Skew(), atLocalTime.Verdict, atLocalTime.By)
		}

		sentAt := time.Now()
		atStoreTime := newClaim("there", sentAt.Add(r.Skew()))
		a := c.Claim(atStoreTime)
		if took := a.Returned.Sub(sentAt); a.Verdict == store.VerdictLate && took > bound/2 {
			r.Inconclusive("the claim took %v, so it may really have been more than %v late", kit.Wait(took), bound)
		}
		c.Want(atStoreTime, a, store.VerdictWon)
		c.Record(kit.Grant{Claimed: a, Req: atStoreTime}, store.OutcomeSuccess, "")

		r.Figure("the store's clock is ahead by", "%v", r.Skew())
	},
}, {
	ID:       "clock/lease",
	Promises: []string{"R-LEASE-7", "R-LEASE-1", "R-LEASE-2", "R-TOKEN-2"},
	Says: "the store's clock is far from the local clock: " +
		"a lease holds for exactly its length, the remaining lease is reported correctly, " +
		"and tokens and history timestamps follow the store's clock",
	Causes: "the lease's end is computed on one clock and compared with another; the history uses the plugin's clock",
	Needs:  kit.NeedSkew,
	Do: func(r *kit.Run) {
		procs := r.Open(3)
		g := procs[0].Win(with(r.Ask(r.Job("j"), 0, "a"), leaseOf(2*r.Lease())))
		wantRemainingLease(r, g, g.Left, g.Span)
		if int64(g.Token) < g.Now-time.Second.Milliseconds() {
			r.Fatalf("a token must be at least the store's time at the grant: want at least %d, got %d", g.Now, g.Token)
		}

		a, ok := findAttempt(procs[1], g)
		storeTime := time.Now().Add(r.Skew())
		if !ok || store.Time(a.StartedAt).Sub(storeTime).Abs() > 30*time.Second {
			r.Fatalf("the history must use the store's clock, which is %v ahead of the local clock; "+
				"an attempt that just started has the start time %v",
				r.Skew(), store.Time(a.StartedAt))
		}

		next := pollForTakeover(r, procs[1:], g)
		procs[0].Record(next, store.OutcomeSuccess, "")
	},
}, {
	ID:       "clock/set",
	Promises: []string{"R-LEASE-7", "R-LEASE-2", "R-LEASE-4", "R-TOKEN-1", "R-CLAIM-4"},
	Says: "the store is restarted with its clock an hour behind, and then with the correct time: " +
		"no lease outlasts its length, a holder can renew, tokens keep increasing, and ended runs stay ended; " +
		"after the clock jumps forward, a ten-minute lease has expired and a two-hour lease has not",
	Causes: "the lease's end is compared with a clock that went back, which protects a dead holder for an hour; " +
		"leases are evaluated on the plugin's clock; the token is just the current time",
	Needs: kit.NeedCrash | kit.NeedClock,
	Limit: 3 * time.Minute,
	Alone: true,
	Do: func(r *kit.Run) {
		procs := r.Open(3)
		server := r.Server()
		newClaim := func(job string, slot int, lease time.Duration) store.ClaimRequest {
			return with(r.Ask(r.Job(job), slot, "a"), leaseOf(lease))
		}

		done := complete(procs[0], newClaim("done", 0, kit.Long))
		lease := 3 * r.Lease()
		abandoned := procs[0].Win(newClaim("left", 0, lease))
		held := procs[0].Win(newClaim("held", 0, lease))

		restoreClock := once(func() { setClock(r, procs, server, r.Skew()) })
		defer restoreClock()
		setClock(r, procs, server, r.Skew()-time.Hour)
		concurrently(r, func() {
			held = procs[0].Renew(held, lease)
			pollForTakeover(r, procs[1:], held)
		}, func() {
			a := procs[1].Refused(abandoned.Next("b"), store.VerdictRunning)
			if a.Left > lease {
				r.Fatalf("after the store's clock went back an hour, a lease must not grow: "+
					"want at most %v remaining, got %v",
					lease, a.Left)
			}
			abandoned.Span, abandoned.Now = a.Span, a.Now // the lease now counts from this claim, with its full length
			wantGreaterToken(r, abandoned, pollForTakeover(r, procs[1:], abandoned))
		})

		procs[1].Refused(done.Next("b"), store.VerdictFinished)
		later := procs[1].Win(newClaim("done", 1, kit.Long))
		wantGreaterToken(r, done, later)

		dead := procs[1].Win(newClaim("dead", 0, kit.Long))
		long := procs[1].Win(newClaim("long", 0, 2*time.Hour))
		restoreClock() // the store's clock jumps forward an hour, so the ten-minute lease expires
		if a := procs[0].Claim(dead.Next("b")); a.Verdict != store.VerdictWon || a.Attempt != 2 {
			r.Fatalf("leases must be evaluated on the store's clock, which jumped forward an hour; "+
				"takeover of a run with a lease of %v: got %v, attempt %d, %v remaining; want won, attempt 2",
				kit.Long, a.Verdict, a.Attempt, a.Left)
		}
		if a := procs[0].Refused(long.Next("b"), store.VerdictRunning); a.Left > 70*time.Minute {
			r.Fatalf("after the store's clock jumped forward an hour, a two-hour lease has %v remaining; "+
				"want about an hour",
				a.Left)
		}

		later = procs[0].Renew(later, kit.Long)
		procs[1].Refused(later.Next("b"), store.VerdictRunning)
		procs[0].Record(later, store.OutcomeSuccess, "")
	},
}, {
	ID:       "clock/ahead",
	Promises: []string{"R-CLOCK-1", "R-TOKEN-1", "R-CLAIM-4", "R-CLAIM-6"},
	Says: "a job has gaps of a weekend and a night between its slots, and others have random gaps; " +
		"the store's clock is set eight hours ahead, slots are granted, and the clock is corrected: " +
		"current slots are granted once each, earlier slots are superseded, and no future slot is granted again; " +
		"a backend without Pause may refuse the current slots",
	Causes: "only the newest granted slot is stored, so the future slot supersedes all current ones; " +
		"the future slot is forgotten and granted again; " +
		"so few gaps are stored that the schedule's gaps displace the gap caused by the clock",
	Needs: kit.NeedCrash | kit.NeedClock,
	Limit: 3 * time.Minute,
	Alone: true,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		server := r.Server()
		job := r.Job("j")
		// newClaim returns a claim of the slot at the store's current time minus ago.
		newClaim := func(ago time.Duration) store.ClaimRequest {
			return with(r.Ask(job, 0, "a"), at(storeNow(r, procs[0])-ago.Milliseconds()))
		}

		mustRecover := canPause(r, procs[0]) // the protocol requires R-CLOCK-1 only with Pause
		_, err := store.Jobs(r.Context(), procs[0].Store(), store.JobsRequest{Jobs: []string{job}})
		recallsJobs := !errors.Is(err, store.ErrUnsupported)

		for _, hours := range []time.Duration{80, 17, 2, 1} { // a weekend, a night, an hour
			complete(procs[0], newClaim(hours*time.Hour))
		}
		others := drawSchedules(r, mustRecover)
		others.runPast(r, procs[0])

		restoreClock := once(func() { setClock(r, procs, server, r.Skew()) })
		defer restoreClock()
		setClock(r, procs, server, r.Skew()+8*time.Hour)
		future := complete(procs[1], newClaim(0))
		others.runAhead(r, procs[1])
		restoreClock()

		procs[0].Refused(future.Next("b"), store.VerdictFinished)
		last := future
		for range 3 {
			req := newClaim(0)
			current := kit.Grant{Claimed: procs[0].Claim(req), Req: req}
			if current.Verdict == store.VerdictSuperseded && !mustRecover {
				r.Advise("after the store's clock was ahead, a job does not run until the clock reaches that time again; " +
					"recovery (R-CLOCK-1) is optional for a backend without Pause")
				break
			}

			procs[0].Want(req, current.Claimed, store.VerdictWon)
			procs[0].Record(current, store.OutcomeSuccess, "")
			wantGreaterToken(r, last, current)
			last = current

			procs[1].Refused(current.Next("b"), store.VerdictFinished)
			if a := procs[1].Refused(newClaim(time.Minute), store.VerdictSuperseded); a.Slot != current.Req.Slot {
				r.Fatalf("the verdict superseded must name the newest slot granted since the clock was corrected: "+
					"got %d, want %d",
					a.Slot, current.Req.Slot)
			}
			if recallsJobs {
				if state := procs[1].Job(job); state.Newest != current.Req.Slot {
					r.Fatalf("recall of the job must return the newest slot granted since the clock was corrected: "+
						"got %d, want %d",
						state.Newest, current.Req.Slot)
				}
			}
			r.Sleep(kit.Slack)
		}

		procs[1].Refused(with(future.Next("b"), following(0)), store.VerdictFinished)
		others.runCorrected(r, procs[0])
	},
}})

// setClock restarts the store with its clock ahead of the local clock by the given offset.
func setClock(r *kit.Run, procs []*kit.Client, s kit.Server, ahead time.Duration) {
	controlServer(r, "setting the store's clock", func(ctx context.Context) error { return r.SetClock(ctx, ahead) })
	controlServer(r, "killing the store", s.Crash)
	controlServer(r, "starting the store again", s.Again)
	awaitRecovery(r, procs...)

	const tolerance = 30 * time.Second
	offset := time.Until(store.Time(storeNow(r, procs[0])))
	switch {
	case (offset - ahead).Abs() <= tolerance: // the clock was set
	case offset.Abs() <= tolerance:
		r.Blame(`the plugin reads its own clock instead of the store's, or the container's "clock:" command in conformance.yaml has no effect`)
		r.Fatalf("the store's clock was set %v ahead of the local clock, but the plugin still reports the local time", ahead)
	default:
		r.Inconclusive("setting the store's clock failed: want it %v ahead of the local clock, got %v", ahead, offset)
	}
}
