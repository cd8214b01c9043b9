package mutants

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// processMutants misbehave when a caller times out or stays idle, or when a process is frozen or
// killed.
var processMutants = []mutantSpec{
	{
		name:        "cut-off-not-applied",
		description: "a claim that timed out is reported as not applied, although it was applied",
		kinds:       lease,
		breaks:      "R-ERROR-3",
		check:       "errors/cut-off",
		mutate:      instead(func(c *claim) { cutOffNotApplied(c) }),
	},
	{
		name:        "taken-cut-off-not-applied",
		description: "a claim that timed out is reported as not applied, although it was applied",
		kinds:       claimOnly,
		breaks:      "R-ERROR-3",
		check:       "linear/cut-off",
		mutate:      instead(func(c *claim) { cutOffNotApplied(c) }),
	},
	{
		name:        "cut-off-finish-not-applied",
		description: "a finish that timed out is reported as not applied, although it was applied",
		kinds:       lease,
		breaks:      "R-ERROR-3",
		check:       "linear/cut-off",
		mutate:      instead(func(c *finish) { cutOffNotApplied(c) }),
	},
	{
		name:        "cancelled-invalid",
		description: "a cancelled claim is reported as invalid",
		kinds:       lease,
		breaks:      "R-ERROR-3",
		check:       "errors/cancelled",
		mutate: inPlugin(after(func(c *claim) {
			if c.ctx.Err() != nil {
				c.fail(store.ErrInvalid, "the caller cancelled the claim")
			}
		})),
	},
	{
		name:        "cancelled-keeps-job-lock",
		description: "a claim that is cancelled in flight never releases the lock of its job",
		kinds:       both,
		breaks:      "R-ERROR-3",
		check:       "errors/cancelled",
		mutate:      leaksWhenCancelled(1, func(c *claim) any { return c.req.Job }),
	},
	{
		name:        "cancelled-finish-keeps-lock",
		description: "a finish that is cancelled in flight never releases the lock of its job",
		kinds:       both,
		breaks:      "R-ERROR-3",
		check:       "errors/cancelled",
		mutate:      leaksWhenCancelled(1, func(c *finish) any { return c.req.Job }),
	},
	{
		name:        "cancelled-keeps-store-lock",
		description: "a claim that is cancelled in flight locks the whole store until its process ends",
		kinds:       both,
		breaks:      "R-ERROR-3",
		check:       "errors/cancelled",
		mutate:      leaksWhenCancelled(1, func(*claim) any { return "store" }),
	},
	{
		name:        "cancelled-keeps-connection",
		description: "a claim that is cancelled in flight never returns its connection to a pool of four",
		kinds:       both,
		breaks:      "R-ERROR-3",
		check:       "errors/cancelled",
		mutate:      leaksWhenCancelled(4, func(c *claim) any { return c.by }),
	},

	{
		name:        "closed-not-applied",
		description: "a claim whose connection was closed after the write is reported as not applied",
		kinds:       both,
		breaks:      "R-ERROR-3",
		check:       "link/closed",
		mutate:      inPlugin(after(func(c *claim) { closedNotApplied(c) })),
	},
	{
		name:        "closed-commit-not-applied",
		description: "a heartbeat reads and then writes, and every error of the write is reported as not applied",
		kinds:       lease,
		breaks:      "R-ERROR-3",
		check:       "link/closed",
		mutate: inPlugin(instead(func(c *heartbeat) {
			_, c.err = c.good.Unfinished(c.ctx, store.UnfinishedRequest{Jobs: []string{c.req.Job}})
			if c.err == nil {
				c.send()
				closedNotApplied(c)
			}
		})),
	},
	{
		name:        "closed-last-error",
		description: "a finish is resent after its connection was closed, and only the error of the second try is reported",
		kinds:       both,
		breaks:      "R-ERROR-3",
		check:       "link/closed",
		mutate: inPlugin(instead(func(c *finish) {
			c.send()
			if c.err != nil && c.ctx.Err() == nil {
				c.send()
			}
		})),
	},
	{
		name:        "closed-pause-not-applied",
		description: "a pause whose connection was closed after the write is reported as not applied",
		kinds:       lease,
		breaks:      "R-ERROR-3",
		check:       "link/closed",
		mutate: inPlugin(instead(func(c *call[store.PauseRequest, store.PauseAnswer]) {
			c.answer, c.err = store.SetPause(c.ctx, c.good, c.req)
			closedNotApplied(c)
		})),
	},

	{
		name:        "renews-in-background",
		description: "a plugin renews its host's leases in the background",
		kinds:       lease,
		breaks:      "R-LEASE-6",
		check:       "lease/idle-host",
		mutate: on(store.VerdictWon, func(c *claim) {
			go func() {
				for !c.by.ended.Load() && renew(c) {
					time.Sleep(c.req.Lease / 3)
				}
			}()
		}),
	},
	{
		name:        "any-call-renews",
		description: "any call of a process renews all of its leases",
		kinds:       lease,
		breaks:      "R-LEASE-6",
		check:       "lease/nothing-else-renews",
		mutate: func(r *rig) {
			var held []*claim
			touch := func(p *process) {
				held = slices.DeleteFunc(held, func(c *claim) bool { return c.by == p && !renew(c) })
			}

			r.with(on(store.VerdictWon, func(c *claim) { held = append(held, c) }))
			r.with(after(func(c *claim) { touch(c.by) }))
			r.with(after(func(c *heartbeat) { touch(c.by) }))
		},
	},
	{
		name:        "renewed-from-memory",
		description: "a plugin that has renewed once answers heartbeats from a cache",
		kinds:       lease,
		breaks:      "R-TOKEN-3",
		check:       "freeze/holder",
		mutate: inPlugin(func(r *rig) {
			winner := map[store.Token]*process{}
			r.with(on(store.VerdictWon, func(c *claim) { winner[c.answer.Token] = c.by }))
			r.with(after(func(c *heartbeat) { c.answer.Renewed = c.answer.Renewed || winner[c.req.Token] == c.by }))
		}),
	},
	{
		name:        "stopped-keeps-lock",
		description: "a process that is stopped while it claims keeps a lock, and no other process can claim",
		kinds:       lease,
		breaks:      "R-ERROR-4",
		check:       "freeze/mid-claim",
		mutate: instead(func(c *claim) {
			if c.by.rig.frozen.Load() > 0 {
				c.fail(store.ErrNotApplied, "the store is locked by another process")
				return
			}
			c.send()
		}),
	},

	{
		name:        "orphan",
		description: "a plugin outlives its host",
		kinds:       lease,
		breaks:      "R-ERROR-4",
		check:       "kill/host",
		mutate:      func(r *rig) { r.Orphans = true },
	},
	{
		name:        "orphan",
		description: "a plugin outlives its host",
		kinds:       claimOnly,
		breaks:      "R-ERROR-4",
		check:       "kill/host-taken",
		mutate:      func(r *rig) { r.Orphans = true },
	},
	{
		name:        "lease-of-session",
		description: "the leases of a process end with it",
		kinds:       lease,
		breaks:      "R-ERROR-4",
		check:       "kill/holder",
		mutate: on(store.VerdictWon, func(c *claim) {
			c.by.atEnd = append(c.by.atEnd, func() { release(c.good, runOf(c), c.answer.Token) })
		}),
	},
	{
		name:        "claim-in-two-steps",
		description: "the claim id is written in a second step, which a killed process never reaches",
		kinds:       lease,
		breaks:      "R-ERROR-4",
		check:       "kill/mid-claim",
		mutate: func(r *rig) {
			var written sync.Map // maps a request's claim id to the id that was stored
			r.with(instead(func(c *claim) {
				id := c.req.ID
				c.req.ID = store.NewClaimID()
				if known, again := written.Load(id); again {
					c.req.ID = known.(store.ClaimID)
				}

				c.send()
				if wait.For(c.ctx, 2*time.Millisecond) != nil {
					c.fail(store.ErrUnknown, "the call was interrupted")
					return
				}
				written.Store(id, c.req.ID)
			}))
		},
	},
	{
		name:        "claims-before-writing",
		description: "a plugin acknowledges a claim ten milliseconds before writing it",
		kinds:       both,
		breaks:      "R-CLAIM-1",
		check:       "kill/answered",
		mutate: func(r *rig) {
			// A grant is lost if its process ends within writeDelay. The next claim then wins the run again.
			lost := map[run]bool{}
			r.with(after(func(c *claim) {
				if lost[runOf(c)] {
					delete(lost, runOf(c))
					win(c)
				}
				if c.answer.Verdict == store.VerdictWon {
					at := time.Now()
					c.by.atEnd = append(c.by.atEnd, func() { lost[runOf(c)] = time.Since(at) < writeDelay })
				}
			}))
		},
	},
	{
		name:        "finishes-before-writing",
		description: "a plugin acknowledges a finish ten milliseconds before writing it",
		kinds:       both,
		breaks:      "R-FINISH-1",
		check:       "kill/answered",
		mutate: instead(func(c *finish) {
			sendLater(*c)
			c.answer = store.FinishAnswer{Recorded: true, Now: time.Now().UnixMilli()}
		}),
	},
	{
		name:        "renews-before-writing",
		description: "a plugin acknowledges a heartbeat ten milliseconds before writing it",
		kinds:       lease,
		breaks:      "R-LEASE-1",
		check:       "kill/answered",
		mutate: instead(func(c *heartbeat) {
			sendLater(*c)
			c.answer = store.HeartbeatAnswer{Renewed: current(c), Now: time.Now().UnixMilli()}
		}),
	},
}

// cutOffNotApplied applies a call, but reports it as not applied if the caller's context ends. It
// models a plugin that assumes that a timeout cancels the write.
func cutOffNotApplied[Q, A any](c *call[Q, A]) {
	callerCtx := c.ctx
	c.ctx = context.WithoutCancel(callerCtx)
	c.send()
	if c.err == nil && wait.For(callerCtx, 3*time.Millisecond) != nil {
		c.fail(store.ErrNotApplied, "the call was interrupted")
	}
}

// leaksWhenCancelled makes each call need one of capacity units of a resource. A call that is
// cancelled in flight keeps its unit until its process ends.
func leaksWhenCancelled[Q, A any](capacity int, resource func(*call[Q, A]) any) mutation {
	return func(r *rig) {
		leaked := map[any]int{}
		r.with(instead(func(c *call[Q, A]) {
			r.mu.Lock()
			exhausted := leaked[resource(c)] >= capacity
			r.mu.Unlock()

			switch {
			case exhausted || c.ctx.Err() != nil:
				<-c.ctx.Done()
				c.err = c.ctx.Err()
			case wait.For(c.ctx, holdTime(r)) != nil:
				r.mu.Lock()
				defer r.mu.Unlock()
				leaked[resource(c)]++
				c.by.atEnd = append(c.by.atEnd, func() { leaked[resource(c)]-- })
				c.err = c.ctx.Err()
			default:
				c.send()
			}
		}))

		// The check cancels calls within the latency that it measured for claims, so claims must take time.
		r.with(before(func(c *claim) { wait.For(c.ctx, 100*time.Microsecond) }))
	}
}

// holdTime returns how long a call holds a lock or a connection, which is at least a round trip.
func holdTime(r *rig) time.Duration {
	const work = 200 * time.Microsecond
	if r.Lag == nil {
		return work
	}
	return work + r.Lag() + r.Lag()
}

// closedNotApplied reports a connection error as not applied. It leaves the error of a cancelled
// call unchanged, because the host of a real plugin replaces that error with its own.
func closedNotApplied[Q, A any](c *call[Q, A]) {
	if store.IsUnknown(c.err) && c.ctx.Err() == nil {
		c.fail(store.ErrNotApplied, "the write failed")
	}
}

// renew sends a heartbeat for the attempt that c won, and reports whether the lease was renewed.
func renew(c *claim) bool {
	req := store.HeartbeatRequest{Job: c.req.Job, Slot: c.req.Slot, Token: c.answer.Token, Lease: c.req.Lease}
	a, _ := c.good.Heartbeat(context.Background(), req)
	return a.Renewed
}

// release hands a run over.
func release(s store.Store, r run, token store.Token) {
	s.Finish(context.Background(), store.FinishRequest{Job: r.job, Slot: r.slot, Token: token, Outcome: store.OutcomeReleased})
}

// writeDelay is the time between the answer and the write in mutants that answer first.
const writeDelay = 10 * time.Millisecond

// sendLater forwards an already answered call after writeDelay, unless the process has ended by
// then.
func sendLater[Q, A any](c call[Q, A]) {
	c.ctx = context.WithoutCancel(c.ctx)
	time.AfterFunc(writeDelay, func() {
		if !c.by.ended.Load() {
			c.send()
		}
	})
}
