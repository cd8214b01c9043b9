package checks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// serverChecks tests a store that is frozen or crashes. These checks run alone.
var serverChecks = []kit.Check{{
	ID:       "server/paused",
	Promises: []string{"R-ERROR-3", "R-CLAIM-2", "R-MEMORY-1"},
	Says: "the store is frozen during claims: " +
		"the calls return in time, none fails as invalid, and calls reported as not applied had no effect; " +
		"after the store resumes, the same processes recover, and every retried claim wins, with one attempt",
	Causes: "a call has no deadline; a call in flight is reported as not applied; the plugin never reconnects",
	Needs:  kit.NeedPause,
	Limit:  2 * time.Minute,
	Alone:  true,
	Do: func(r *kit.Run) {
		procs := r.Open(3)
		for _, c := range procs {
			complete(c, r.Ask(r.Job("warm "+c.Name()), 0, "a"))
		}

		server := r.Server()
		resume := once(func() { controlServer(r, "resuming the store", server.Resume) })
		defer resume()
		claims := claimAround(r, procs, 12, "around the time when the store stopped", func() {
			r.Sleep(10 * time.Millisecond)
			controlServer(r, "freezing the store", server.Pause)
		})

		resume()
		measureRecovery(r, procs...)
		r.Sleep(deliveryDelay) // let requests in flight arrive
		claims.verify(r, procs[0])
	},
}, {
	ID:       "server/paused-lease",
	Promises: []string{"R-LEASE-1", "R-LEASE-4"},
	Says: "the store is frozen while leases are held: " +
		"after it resumes, no lease has expired early, even if a heartbeat timed out; " +
		"the holder can renew, and a lease that is not renewed expires",
	Causes:  "a lease is tied to a connection, or is ended by a timer in the plugin",
	Applies: promise.Lease,
	Needs:   kit.NeedPause,
	Alone:   true,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		server := r.Server()
		long := procs[0].Win(r.Ask(r.Job("long"), 0, "a"))
		short := procs[0].Win(with(r.Ask(r.Job("short"), 0, "a"), leaseOf(5*r.Lease())))

		resume := once(func() { controlServer(r, "resuming the store", server.Resume) })
		defer resume()
		controlServer(r, "freezing the store", server.Pause)

		ctx, cancel := r.Within(2 * r.Lease())
		_, err := procs[0].TryHeartbeatContext(ctx, long.Beat(kit.Long))
		cancel()
		wantNotInvalid(r, "a heartbeat to a frozen store", err)

		resume()
		for _, c := range procs {
			awaitClaim(r, c)
		}

		wantStillHeld(r, procs[1], long, "the store was frozen for a while")
		procs[0].Renew(long, kit.Long)
		next := pollForTakeover(r, procs[1:], short)
		procs[1].Record(next, store.OutcomeSuccess, "")
		procs[0].Record(long, store.OutcomeSuccess, "")
	},
}, {
	ID:       "server/crashed",
	Promises: []string{"R-ERROR-3", "R-MEMORY-1", "R-CLAIM-2", "R-CLAIM-4", "R-DESCRIBE-1", "R-ERROR-8"},
	Says: "the store is killed during claims and finishes, and restarted: " +
		"no acknowledged write is lost, a retry of each claim without a response wins with one attempt, " +
		"tokens keep increasing, and the same processes recover; a process that starts meanwhile reports the store as unavailable",
	Causes: "the store acknowledges writes before they are durable; the token counter restarts with the server; " +
		"a script or schema is missing after a restart; the plugin never reconnects; " +
		"Claim returns a verdict instead of the driver's error",
	Needs: kit.NeedCrash,
	Limit: 3 * time.Minute,
	Alone: true,
	Do: func(r *kit.Run) {
		procs := r.Open(3)
		server := r.Server()
		restart := once(func() { controlServer(r, "starting the store again", server.Again) })
		defer restart()

		// Several writers keep running until the store is dead, so that the kill follows an
		// acknowledgement more closely than a periodic flush of the journal can.
		const when = "around the time when the store stopped"
		var acked acknowledgedRuns
		for acked.count() < 8 {
			acked.writeOne(r, procs[2], when)
		}

		var claims sentClaims
		var killed atomic.Bool
		var beforeKill kit.Grant
		concurrently(r, func() {
			r.Parallel(crashWriters, func(i int) {
				for !killed.Load() {
					acked.writeOne(r, procs[i%len(procs)], when)
				}
			})
		}, func() {
			defer killed.Store(true)

			// Wait until the writers are running.
			want := acked.count() + 2*crashWriters
			for acked.count() < want {
				r.Sleep(time.Millisecond)
			}

			beforeKill = complete(procs[2], r.Ask(r.Job("tokens"), 0, "a"))
			claims = claimAround(r, procs[:2], 12, when, func() {
				r.Sleep(10 * time.Millisecond)
				controlServer(r, "killing the store", server.Crash)
			})
		})

		misreported := misreportedOutage(r)

		ended, open := acked.ended, acked.open
		restart()
		measureRecovery(r, procs...)

		// This claim comes first, because the others would advance a restarted counter that all jobs share.
		afterRestart := complete(procs[0], with(r.Ask(r.Job("tokens"), 1, "a"), allow))

		for _, g := range slices.Concat(ended, open) {
			a := procs[0].Claim(r.Ask(g.Req.Job, 0, "b"))
			endIfWindowPassed(r, a, g.Called)
			if a.Verdict == store.VerdictWon {
				r.Fatalf("an acknowledged grant must survive a crash of the store; " +
					"another claim of the run after the restart: want a refusal, got won")
			}
		}

		for _, g := range ended {
			procs[1].Refused(rivalClaim(r, g, "b"), store.VerdictFinished)
			wantAttempt(r, procs[1], g, store.StatusFailed, notHandedOver)
		}
		for _, g := range open {
			wantSameGrant(r, g, procs[1].Claim(g.Req))
			procs[2].Record(g, store.OutcomeSuccess, "")
		}

		claims.verify(r, procs[0])

		isFencedClaimOnly := r.Description().Fenced && !r.Leases() // server/crashed-lease covers the others
		if isFencedClaimOnly && afterRestart.Token <= beforeKill.Token {
			r.Blame("the token counter restarts with the server; store the counter as durably as the grants")
			r.Violated("R-DESCRIBE-1", fmt.Sprintf("the plugin declares fencing, so the tokens of a job must increase: "+
				"a slot got token %d before the kill, and the next slot got token %d after the restart",
				beforeKill.Token, afterRestart.Token))
		} else if misreported != nil { // last, so that it cannot hide a lost write
			r.Blame("the driver's error for a server that is down is returned as it is; " +
				"when the store is opened, wrap it in store.ErrUnavailable, or in another language set the field \"away\"")
			r.Violated("R-ERROR-8", fmt.Sprintf("opening a store whose server is down: want the error %q, got: %v",
				store.ErrUnavailable, misreported))
		}
		r.Figure("acknowledged runs that survived the kill", "%d ended, %d open", len(ended), len(open))
	},
}, {
	ID:       "server/crashed-lease",
	Promises: []string{"R-LEASE-1", "R-TOKEN-1", "R-LEASE-4", "R-RECALL-1"},
	Says: "the store is killed and restarted while leases are held: " +
		"no lease expires early, no renewal is lost, the holder can renew and finish, and the next token is greater",
	Causes:  "leases or tokens are not persisted; a counter restarts from its initial value",
	Applies: promise.Lease,
	Needs:   kit.NeedCrash,
	Limit:   3 * time.Minute,
	Alone:   true,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		server := r.Server()
		restart := once(func() { controlServer(r, "starting the store again", server.Again) })
		defer restart()

		req := r.Ask(r.Job("j"), 0, "a")
		g := procs[0].Renew(procs[0].Win(req), 3*kit.Long) // longer than the grant, so that a lost renewal shows

		controlServer(r, "killing the store", server.Crash)
		restart()
		awaitRecovery(r, procs...)

		wantStillHeld(r, procs[1], g, "the store was killed and started again")
		listed := procs[1].Unfinished(req.Job)
		wantHolder(r, listed, g)
		if left := listed.Runs[0].Left; left < 2*kit.Long {
			r.Blame("a heartbeat is acknowledged before it is stored; store it as durably as a grant")
			r.Fatalf("an acknowledged renewal must survive a crash of the store: want about %v remaining, got %v",
				g.Req.Lease, left)
		}

		procs[0].Renew(g, kit.Long)
		procs[0].Record(g, store.OutcomeReleased, "")

		next := procs[1].Win(g.Next("b"))
		wantGreaterToken(r, g, next)
		procs[1].Record(next, store.OutcomeSuccess, "")
	},
}}

// misreportedOutage opens a process while the store is down, and returns the error if it does not
// report the store as unavailable. A plugin may also start without its store, or keep waiting for it.
func misreportedOutage(r *kit.Run) error {
	ctx, cancel := r.Within(faultyStoreLimits.limit)
	defer cancel()

	err := r.TryOpen(ctx)
	timedOut := ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded)
	if timedOut || errors.Is(err, store.ErrUnavailable) {
		return nil
	}
	return err
}

// crashWriters is the number of goroutines that write while server/crashed kills the store.
const crashWriters = 4

// acknowledgedRuns collects the runs whose grant or finish the store acknowledged. Its methods are
// safe for concurrent use.
type acknowledgedRuns struct {
	mu          sync.Mutex
	ended, open []kit.Grant
}

func (a *acknowledgedRuns) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.ended) + len(a.open)
}

// writeOne claims a run of a fresh job, and finishes about every second run. It ignores a run if a
// call gets no response.
func (a *acknowledgedRuns) writeOne(r *kit.Run, c *kit.Client, when string) {
	r.Sleep(2 * time.Millisecond) // limits the number of runs, and the rate of failing calls
	sent := tryFresh(r, c, faultyStoreLimits, when)
	if sent.err != nil {
		return
	}
	c.Want(sent.req, sent.answer, store.VerdictWon)

	g := kit.Grant{Claimed: sent.answer, Req: sent.req}
	list := &a.open
	if a.count()%2 == 1 {
		finished, err := callWithLimits(r, faultyStoreLimits, "a finish "+when, c.TryFinishContext, g.End(store.OutcomeFailed, "on purpose"))
		if err != nil {
			return
		}
		if !finished.Recorded {
			r.Fatalf("finish of a run that was just granted: want recorded, got lost")
		}
		list = &a.ended
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	*list = append(*list, g)
}

// wantStillHeld fails unless the run of g is still held by its holder, provided that the lease
// cannot have expired yet.
func wantStillHeld(r *kit.Run, c *kit.Client, g kit.Grant, after string) {
	a := c.Claim(g.Next("b"))
	hasSameHolder := a.Verdict == store.VerdictRunning && a.Holder == g.Req.Instance
	if a.Returned.Before(g.HoldsUntil()) && !hasSameHolder {
		r.Fatalf("%s; another claim %v into a lease of %v: want running with the same holder, got %v",
			after, kit.Wait(a.Returned.Sub(g.Called)), g.Req.Lease, a.Verdict)
	}
	if a.Verdict == store.VerdictWon {
		r.Inconclusive("%s, which took so long that the lease of %v expired", after, g.Req.Lease)
	}
}
