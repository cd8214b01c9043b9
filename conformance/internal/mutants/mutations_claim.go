package mutants

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// claimMutants wrongly grant claims or renew leases.
var claimMutants = []mutantSpec{
	// Operations that are not atomic.
	{
		name:        "takeover-not-atomic",
		description: "a second attempt is checked and granted in two separate steps",
		kinds:       lease,
		breaks:      "R-CLAIM-1",
		check:       "claim/one-winner-takeover",
		mutate:      takeoverNotAtomic(func(store.UnfinishedRun) bool { return true }),
	},
	{
		name:        "crashed-takeover-not-atomic",
		description: "a takeover is atomic after a hand-over, but not after an expired lease",
		kinds:       lease,
		breaks:      "R-CLAIM-1",
		check:       "claim/one-winner-takeover",
		mutate:      takeoverNotAtomic(func(r store.UnfinishedRun) bool { return r.Open }),
	},
	{
		name: "taken-won-in-two-steps",
		description: "a claim-only store checks that a slot is free, " +
			"and a millisecond later grants it to every claim that passed the check",
		kinds:  claimOnly,
		breaks: "R-CLAIM-1",
		check:  "linear/shared",
		mutate: instead(func(c *claim) {
			free := !c.granted(c.req.Job, c.req.Slot)
			time.Sleep(time.Millisecond)
			c.send()
			if free && c.answer.Verdict == store.VerdictFinished {
				win(c)
			}
		}),
	},
	{
		name:        "heartbeat-in-two-steps",
		description: "a heartbeat checks its token, and returns that result ten milliseconds later",
		kinds:       lease,
		breaks:      "R-TOKEN-3",
		check:       "linear/shared",
		mutate: instead(func(c *heartbeat) {
			was := current(c)
			time.Sleep(10 * time.Millisecond)
			c.send()
			c.answer.Renewed = was
		}),
	},

	// Wrong rules.
	{
		name:        "won-from-cache",
		description: "a plugin serves a repeated winning claim from a cache",
		kinds:       lease,
		breaks:      "R-CLAIM-2",
		check:       "retry/after-takeover",
		mutate: func(r *rig) {
			won := map[processClaim]store.ClaimAnswer{}
			r.with(after(func(c *claim) {
				key := processClaim{by: c.by, id: c.req.ID}
				if a, again := won[key]; again {
					c.answer = a
				} else if c.answer.Verdict == store.VerdictWon {
					won[key] = c.answer
				}
			}))
		},
	},
	{
		name:        "copy-wins-again",
		description: "a duplicate claim wins again once the run is free, because it is treated as following its own attempt",
		kinds:       lease,
		breaks:      "R-CLAIM-7",
		check:       "claim/copy-arrives-late",
		mutate:      followsLast(func(c *claim) bool { return c.answer.Holder == c.req.Instance }),
	},
	{
		name:        "after-ignored-when-released",
		description: "a run that was handed over is granted to a claim whose After names a different attempt",
		kinds:       lease,
		breaks:      "R-CLAIM-7",
		check:       "explore/rules",
		mutate:      followsLast(func(c *claim) bool { return c.answer.Attempt > 0 && !c.run(c.req.Job, c.req.Slot).Open }),
	},
	{
		name:        "early-claim-recorded",
		description: "a claim that is too early is refused, but still recorded",
		kinds:       lease,
		breaks:      "R-LATE-2",
		check:       "late/no-record",
		mutate: on(store.VerdictEarly, func(c *claim) {
			c.req.MaxEarly = store.MaxBound
			c.good.Claim(c.ctx, c.req)
		}),
	},
	{
		name:        "release-forgives",
		description: "a hand-over resets the attempt count, so a run that kills its runners restarts forever",
		kinds:       lease,
		breaks:      "R-CLAIM-10",
		check:       "attempt/release-not-counted",
		mutate: wonAnyway(store.VerdictExhausted, func(c *claim) bool {
			isHandedOver := func(a store.Attempt) bool { return a.HandedOver }
			return c.answer.Attempt > 1 && slices.ContainsFunc(c.attempts(c.req.Job), isHandedOver)
		}),
	},
	{
		name:        "renewed-holder-stays",
		description: "a holder that has renewed its lease can still finish the run after a takeover",
		kinds:       lease,
		breaks:      "R-TOKEN-3",
		check:       "fence/taken-over",
		mutate: func(r *rig) {
			renewed := map[store.Token]bool{}
			r.with(after(func(c *heartbeat) {
				c.answer.Renewed = c.answer.Renewed || renewed[c.req.Token]
				renewed[c.req.Token] = c.answer.Renewed
			}))
		},
	},

	// Rules applied in the wrong order.
	{
		name:        "late-before-superseded",
		description: "lateness is checked before checking for a newer granted slot",
		kinds:       lease,
		breaks:      "R-CLAIM-6",
		check:       "claim/order",
		mutate: on(store.VerdictSuperseded, func(c *claim) {
			if by := store.Time(c.answer.Now).Sub(store.Time(c.req.Slot)); by > c.req.MaxLate+store.LateTolerance {
				c.answer = store.ClaimAnswer{Verdict: store.VerdictLate, By: by, Now: c.answer.Now}
			}
		}),
	},
	{
		name:        "overlap-before-late",
		description: "overlap is checked before checking whether a claim is late or early",
		kinds:       lease,
		breaks:      "R-LATE-2",
		check:       "claim/order",
		mutate: after(func(c *claim) {
			for _, r := range c.runs(c.req.Job) {
				isOutOfBounds := c.answer.Verdict == store.VerdictLate || c.answer.Verdict == store.VerdictEarly
				if r.Left > 0 && isOutOfBounds {
					c.answer = store.ClaimAnswer{
						Verdict: store.VerdictOverlap,
						Slot:    r.Slot,
						Holder:  r.Holder,
						Left:    r.Left,
						Now:     c.answer.Now,
					}
				}
			}
		}),
	},
	{
		name:        "exhausted-before-overlap",
		description: "exhaustion is checked before overlap",
		kinds:       lease,
		breaks:      "R-OVERLAP-1",
		check:       "claim/order",
		mutate: on(store.VerdictOverlap, func(c *claim) {
			if r := c.run(c.req.Job, c.req.Slot); r.Left == 0 && r.Counted >= c.req.MaxAttempts {
				c.answer = store.ClaimAnswer{Verdict: store.VerdictExhausted, Attempt: r.Counted, Now: c.answer.Now}
			}
		}),
	},

	// Bugs that appear only with large values.
	{
		name:        "holder-cut",
		description: "a holder's name is truncated to 64 bytes",
		kinds:       lease,
		breaks:      "R-NAME-1",
		check:       "names/instances",
		mutate:      after(func(c *claim) { c.answer.Holder = c.answer.Holder[:min(len(c.answer.Holder), 64)] }),
	},
	{
		name:        "attempts-as-text",
		description: "a run's last attempt is found by sorting numbers as text, where 9 comes after 10",
		kinds:       lease,
		breaks:      "R-CLAIM-8",
		check:       "attempt/numbers",
		mutate:      after(func(c *claim) { c.answer.Attempt = min(c.answer.Attempt, 10) }),
	},
	{
		name:        "lease-32-bits",
		description: "a lease is counted in 32 bits of milliseconds, which are 24 days",
		kinds:       lease,
		breaks:      "R-LEASE-1",
		check:       "errors/claim-bounds",
		mutate: instead(func(c *claim) {
			requested := c.req.Lease
			if requested <= store.MaxLease && requested.Milliseconds() > math.MaxInt32 {
				c.req.Lease = time.Millisecond // it ended long ago
			}

			c.send()
			if c.answer.Verdict == store.VerdictWon && c.req.Lease != requested {
				c.answer.Left = requested
			}
		}),
	},
	{
		name:        "overlap-last-few",
		description: "only the last few runs are checked for overlap, so an older long-running one is missed",
		kinds:       lease,
		breaks:      "R-OVERLAP-1",
		check:       "overlap/older-still-runs",
		mutate: wonAnyway(store.VerdictOverlap, func(c *claim) bool {
			return c.req.Slot-c.answer.Slot > 10_000 // the suite's slots are a second apart
		}),
	},

	// Stores that forget too early.
	{
		name:        "old-slots-granted-again",
		description: "a sweeper forgets runs whose slot is more than a day old",
		kinds:       lease,
		breaks:      "R-MEMORY-1",
		check:       "memory/age",
		mutate:      wonAnyway(store.VerdictFinished, func(c *claim) bool { return old(c.req.Slot) }),
	},
	{
		name:        "forgets-after-lease",
		description: "a claim-only store remembers a slot for as long as the claim's lease",
		kinds:       claimOnly,
		breaks:      "R-MEMORY-1",
		check:       "taken/stays",
		mutate:      forgetsAfter(func(lease time.Duration) time.Duration { return lease }),
	},
	{
		name:        "forgets-after-rounded-lease",
		description: "a claim-only store remembers a slot for the claim's lease, rounded up to seconds, and one more second",
		kinds:       claimOnly,
		breaks:      "R-MEMORY-1",
		check:       "taken/stays",
		mutate: forgetsAfter(func(lease time.Duration) time.Duration {
			return (lease + 2*time.Second - 1).Truncate(time.Second)
		}),
	},
	{
		name:        "repeat-needs-same-reason",
		description: "a claim counts as a repeat only if it has the reason of the first claim with its id",
		kinds:       lease,
		breaks:      "R-CLAIM-2",
		check:       "retry/same-grant",
		mutate: before(func(c *claim) {
			if c.req.Reason == store.ReasonCatchUp {
				c.req.ID[0]++
			}
		}),
	},
	{
		name:        "forgets-after-a-minute",
		description: "a claim-only store remembers a slot for one minute, whatever window it declares",
		kinds:       claimOnly,
		breaks:      "R-MEMORY-1",
		check:       "memory/age",
		mutate:      forgetsAfter(func(time.Duration) time.Duration { return time.Minute }),
	},
	{
		name:        "expiry-set-once",
		description: "a claim-only store keeps a job's slots under one key, whose expiry is set only at the first grant",
		kinds:       claimOnly,
		breaks:      "R-MEMORY-1",
		check:       "taken/keeps-running",

		needsCoveredWindow: true,
		mutate: func(r *rig) {
			keyEnds := map[string]time.Time{} // by job
			ends := map[run]time.Time{}       // the end of the key that holds the run

			r.with(on(store.VerdictWon, func(c *claim) {
				if now := time.Now(); !now.Before(keyEnds[c.req.Job]) {
					keyEnds[c.req.Job] = now.Add(r.options.ClaimOnly.Memory.Window)
				}
				ends[runOf(c)] = keyEnds[c.req.Job]
			}))
			r.with(wonAnyway(store.VerdictFinished, func(c *claim) bool {
				return !ends[runOf(c)].IsZero() && !time.Now().Before(ends[runOf(c)])
			}))
		},
	},
	{
		name:        "taken-memory-in-bytes",
		description: "a claim-only store remembers taken slots in 16 KiB, including error texts",
		kinds:       claimOnly,
		breaks:      "R-MEMORY-1",
		check:       "memory/granted-slots",
		mutate: func(r *rig) {
			size := map[string]int{} // by job
			r.with(after(func(c *finish) { size[c.req.Job] += len(c.req.Error) }))
			r.with(wonAnyway(store.VerdictFinished, func(c *claim) bool { return size[c.req.Job] > 16<<10 }))
		},
	},
	{
		name:        "thousand-runs",
		description: "a job's last run is forgotten after a thousand runs of other jobs have ended",
		kinds:       both,
		breaks:      "R-MEMORY-3",
		check:       "memory/other-job",
		mutate: func(r *rig) {
			ended := 0               // finished runs of all jobs
			last := map[string]int{} // by job, that count at its last finish

			r.with(after(func(c *finish) {
				ended++
				last[c.req.Job] = ended
			}))
			r.with(wonAnyway(store.VerdictFinished, func(c *claim) bool {
				refused := r.options.ClaimOnly != nil && c.req.After > 0 // a claim-only store always refuses takeovers
				return !refused && ended-last[c.req.Job] > 1000
			}))
		},
	},
	{
		name:        "thousand-jobs",
		description: "a job is forgotten after a thousand newer jobs were added",
		kinds:       lease,
		breaks:      "R-MEMORY-3",
		check:       "recall/many",
		mutate: func(r *rig) {
			number := map[string]int{} // by job: its position in order of arrival, from 1
			r.with(after(func(c *claim) { number[c.req.Job] = cmp.Or(number[c.req.Job], len(number)+1) }))
			r.with(wonAnyway(store.VerdictFinished, func(c *claim) bool { return len(number)-number[c.req.Job] >= 1000 }))
		},
	},
}

// processClaim identifies a claim id within one process.
type processClaim struct {
	by *process
	id store.ClaimID
}

func runOf(c *claim) run { return run{job: c.req.Job, slot: c.req.Slot} }

func old(slot int64) bool { return time.Since(store.Time(slot)) > 24*time.Hour }

// current reports whether a heartbeat's token is that of an open attempt.
func current(c *heartbeat) bool {
	r := c.run(c.req.Job, c.req.Slot)
	return r.Open && r.Token == c.req.Token
}

// takeoverNotAtomic checks that a takeover is possible, and a millisecond later grants it to every
// claim that passed the check. The bug is limited to the runs for which affects returns true.
func takeoverNotAtomic(affects func(store.UnfinishedRun) bool) mutation {
	return instead(func(c *claim) {
		r := c.run(c.req.Job, c.req.Slot)
		isNextAttempt := c.req.After > 0 && r.Attempt == c.req.After
		free := isNextAttempt && r.Left == 0 && affects(r)

		time.Sleep(time.Millisecond)
		c.send()
		if free && c.answer.Verdict == store.VerdictRunning {
			win(c)
		}
	})
}

// followsLast ignores a claim's After and treats the claim as following the run's latest attempt,
// if the run has no live lease and applies returns true.
func followsLast(applies func(*claim) bool) mutation {
	return on(store.VerdictRunning, func(c *claim) {
		if c.answer.Left == 0 && applies(c) {
			c.req.After = c.answer.Attempt
			c.send()
		}
	})
}

// forgetsAfter makes a claim-only store forget a run after a time that depends on the claim's lease.
func forgetsAfter(expiry func(lease time.Duration) time.Duration) mutation {
	return func(r *rig) {
		ends := map[run]time.Time{}
		r.with(on(store.VerdictWon, func(c *claim) {
			ends[runOf(c)] = cmp.Or(ends[runOf(c)], time.Now().Add(expiry(c.req.Lease)))
		}))
		r.with(forgetsAt(ends))
	}
}
