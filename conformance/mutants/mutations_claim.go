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
	{"takeover-not-atomic", "a second attempt is checked and granted in two separate steps", lease, "R-CLAIM-1", "claim/one-winner-takeover",
		takeoverNotAtomic(false)},
	{"crashed-takeover-not-atomic", "a takeover is atomic after a hand-over, but not after an expired lease", lease, "R-CLAIM-1", "claim/one-winner-takeover",
		takeoverNotAtomic(true)},
	{"taken-won-in-two-steps", "a claim-only store checks that a slot is free, and a millisecond later grants it to every claim that passed the check", claimOnly, "R-CLAIM-1", "linear/shared",
		instead(func(c *claim) {
			free := !c.granted(c.req.Job, c.req.Slot)
			time.Sleep(time.Millisecond)
			c.send()
			if free && c.answer.Verdict == store.VerdictFinished {
				win(c)
			}
		})},
	{"heartbeat-in-two-steps", "a heartbeat checks its token, and returns that result ten milliseconds later", lease, "R-TOKEN-3", "linear/shared",
		instead(func(c *heartbeat) {
			was := current(c)
			time.Sleep(10 * time.Millisecond)
			c.send()
			c.answer.Renewed = was
		})},

	// Wrong rules.
	{"won-from-cache", "a plugin serves a repeated winning claim from a cache", lease, "R-CLAIM-2", "retry/after-takeover",
		func(r *rig) {
			won := map[processClaim]store.ClaimAnswer{}
			r.with(after(func(c *claim) {
				if a, again := won[processClaim{by: c.by, id: c.req.ID}]; again {
					c.answer = a
				} else if c.answer.Verdict == store.VerdictWon {
					won[processClaim{by: c.by, id: c.req.ID}] = c.answer
				}
			}))
		}},
	{"copy-wins-again", "a duplicate claim wins again once the run is free, because it is treated as following its own attempt", lease, "R-CLAIM-7", "claim/copy-arrives-late",
		followsLast(func(c *claim) bool { return c.answer.Holder == c.req.Instance })},
	{"after-ignored-when-released", "a run that was handed over is granted to a claim whose After names a different attempt", lease, "R-CLAIM-7", "explore/rules",
		followsLast(func(c *claim) bool { return c.answer.Attempt > 0 && !c.run(c.req.Job, c.req.Slot).Open })},
	{"early-claim-recorded", "a claim that is too early is refused, but still recorded", lease, "R-LATE-2", "late/no-record",
		on(store.VerdictEarly, func(c *claim) {
			c.req.MaxEarly = store.MaxBound
			c.good.Claim(c.ctx, c.req)
		})},
	{"release-forgives", "a hand-over resets the attempt count, so a run that kills its runners restarts forever", lease, "R-CLAIM-10", "attempt/release-not-counted",
		wonAnyway(store.VerdictExhausted, func(c *claim) bool {
			return c.answer.Attempt > 1 && slices.ContainsFunc(c.attempts(c.req.Job), func(a store.Attempt) bool { return a.HandedOver })
		})},
	{"renewed-holder-stays", "a holder that has renewed its lease can still finish the run after a takeover", lease, "R-TOKEN-3", "fence/taken-over",
		func(r *rig) {
			renewed := map[store.Token]bool{}
			r.with(after(func(c *heartbeat) {
				c.answer.Renewed = c.answer.Renewed || renewed[c.req.Token]
				renewed[c.req.Token] = c.answer.Renewed
			}))
		}},

	// Rules applied in the wrong order.
	{"late-before-superseded", "lateness is checked before checking for a newer granted slot", lease, "R-CLAIM-6", "claim/order",
		on(store.VerdictSuperseded, func(c *claim) {
			if by := store.Time(c.answer.Now).Sub(store.Time(c.req.Slot)); by > c.req.MaxLate+store.LateTolerance {
				c.answer = store.ClaimAnswer{Verdict: store.VerdictLate, By: by, Now: c.answer.Now}
			}
		})},
	{"overlap-before-late", "overlap is checked before checking whether a claim is late or early", lease, "R-LATE-2", "claim/order",
		after(func(c *claim) {
			for _, r := range c.runs(c.req.Job) {
				if v := c.answer.Verdict; r.Left > 0 && (v == store.VerdictLate || v == store.VerdictEarly) {
					c.answer = store.ClaimAnswer{Verdict: store.VerdictOverlap, Slot: r.Slot, Holder: r.Holder, Left: r.Left, Now: c.answer.Now}
				}
			}
		})},
	{"exhausted-before-overlap", "exhaustion is checked before overlap", lease, "R-OVERLAP-1", "claim/order",
		on(store.VerdictOverlap, func(c *claim) {
			if r := c.run(c.req.Job, c.req.Slot); r.Left == 0 && r.Counted >= c.req.MaxAttempts {
				c.answer = store.ClaimAnswer{Verdict: store.VerdictExhausted, Attempt: r.Counted, Now: c.answer.Now}
			}
		})},

	// Bugs that appear only with large values.
	{"holder-cut", "a holder's name is truncated to 64 bytes", lease, "R-NAME-1", "names/instances",
		after(func(c *claim) { c.answer.Holder = c.answer.Holder[:min(len(c.answer.Holder), 64)] })},
	{"attempts-as-text", "a run's last attempt is found by sorting numbers as text, where 9 comes after 10", lease, "R-CLAIM-8", "attempt/numbers",
		after(func(c *claim) { c.answer.Attempt = min(c.answer.Attempt, 10) })},
	{"lease-32-bits", "a lease is counted in 32 bits of milliseconds, which are 24 days", lease, "R-LEASE-1", "errors/claim-bounds",
		instead(func(c *claim) {
			requested := c.req.Lease
			if requested <= store.MaxLease && requested.Milliseconds() > math.MaxInt32 {
				c.req.Lease = time.Millisecond // it ended long ago
			}
			c.send()
			if c.answer.Verdict == store.VerdictWon && c.req.Lease != requested {
				c.answer.Left = requested
			}
		})},
	{"overlap-last-few", "only the last few runs are checked for overlap, so an older long-running one is missed", lease, "R-OVERLAP-1", "overlap/older-still-runs",
		wonAnyway(store.VerdictOverlap, func(c *claim) bool { return c.req.Slot-c.answer.Slot > 10_000 })}, // the suite's slots are a second apart

	// Stores that forget too early.
	{"old-slots-granted-again", "a sweeper forgets runs whose slot is more than a day old", lease, "R-MEMORY-1", "memory/age",
		wonAnyway(store.VerdictFinished, func(c *claim) bool { return old(c.req.Slot) })},
	{"forgets-after-lease", "a claim-only store remembers a slot for as long as the claim's lease", claimOnly, "R-MEMORY-1", "taken/stays",
		forgetsAfter(func(lease time.Duration) time.Duration { return lease })},
	{"forgets-after-rounded-lease", "a claim-only store remembers a slot for the claim's lease, rounded up to seconds, and one more second", claimOnly, "R-MEMORY-1", "taken/stays",
		forgetsAfter(func(lease time.Duration) time.Duration { return (lease + 2*time.Second - 1).Truncate(time.Second) })},
	{"expiry-set-once", "a claim-only store keeps a job's slots under one key, whose expiry is set only at the first grant", claimOnly, "R-MEMORY-1", "taken/keeps-running",
		func(r *rig) {
			keyEnds, ends := map[string]time.Time{}, map[run]time.Time{} // by job; and by run, the end of the key that holds the run
			r.with(on(store.VerdictWon, func(c *claim) {
				if now := time.Now(); !now.Before(keyEnds[c.req.Job]) {
					keyEnds[c.req.Job] = now.Add(r.options.ClaimOnly.Memory.Window)
				}
				ends[runOf(c)] = keyEnds[c.req.Job]
			}))
			r.with(wonAnyway(store.VerdictFinished, func(c *claim) bool { return !ends[runOf(c)].IsZero() && !time.Now().Before(ends[runOf(c)]) }))
		}},
	{"taken-memory-in-bytes", "a claim-only store remembers taken slots in 16 KiB, including error texts", claimOnly, "R-MEMORY-1", "memory/granted-slots",
		func(r *rig) {
			size := map[string]int{} // by job
			r.with(after(func(c *finish) { size[c.req.Job] += len(c.req.Error) }))
			r.with(wonAnyway(store.VerdictFinished, func(c *claim) bool { return size[c.req.Job] > 16<<10 }))
		}},
	{"thousand-runs", "a job's last run is forgotten after a thousand runs of other jobs have ended", both, "R-MEMORY-3", "memory/other-job",
		func(r *rig) {
			ended, last := 0, map[string]int{} // finished runs of all jobs; by job, that count at its last finish
			r.with(after(func(c *finish) {
				ended++
				last[c.req.Job] = ended
			}))
			r.with(wonAnyway(store.VerdictFinished, func(c *claim) bool {
				refused := r.options.ClaimOnly != nil && c.req.After > 0 // a claim-only store always refuses takeovers
				return !refused && ended-last[c.req.Job] > 1000
			}))
		}},
	{"thousand-jobs", "a job is forgotten after a thousand newer jobs were added", lease, "R-MEMORY-3", "recall/many",
		func(r *rig) {
			number := map[string]int{} // by job: its position in order of arrival, from 1
			r.with(after(func(c *claim) { number[c.req.Job] = cmp.Or(number[c.req.Job], len(number)+1) }))
			r.with(wonAnyway(store.VerdictFinished, func(c *claim) bool { return len(number)-number[c.req.Job] >= 1000 }))
		}},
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
// claim that passed the check. If crashed is true, only takeovers of expired leases are affected.
func takeoverNotAtomic(crashed bool) mutation {
	return instead(func(c *claim) {
		r := c.run(c.req.Job, c.req.Slot)
		free := c.req.After > 0 && r.Attempt == c.req.After && r.Left == 0 && (r.Open || !crashed)
		time.Sleep(time.Millisecond)
		c.send()
		if free && c.answer.Verdict == store.VerdictRunning {
			win(c)
		}
	})
}

// followsLast ignores a claim's After and treats the claim as following the run's latest attempt,
// if the run has no live lease and so returns true.
func followsLast(so func(*claim) bool) mutation {
	return on(store.VerdictRunning, func(c *claim) {
		if c.answer.Left == 0 && so(c) {
			c.req.After = c.answer.Attempt
			c.send()
		}
	})
}

// forgetsAfter makes a claim-only store forget a run after a time that depends on the claim's lease.
func forgetsAfter(expiry func(lease time.Duration) time.Duration) mutation {
	return func(r *rig) {
		ends := map[run]time.Time{}
		r.with(on(store.VerdictWon, func(c *claim) { ends[runOf(c)] = cmp.Or(ends[runOf(c)], time.Now().Add(expiry(c.req.Lease))) }))
		r.with(wonAnyway(store.VerdictFinished, func(c *claim) bool { return !ends[runOf(c)].IsZero() && time.Now().After(ends[runOf(c)]) }))
	}
}
