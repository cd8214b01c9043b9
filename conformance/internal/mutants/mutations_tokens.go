package mutants

import (
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// tokenMutants issue wrong tokens, or mishandle a stale one. Those that are claim-only declare fencing.
var tokenMutants = []mutantSpec{
	{
		name:        "token-in-microseconds",
		description: "a token is the store's time in microseconds, so the clock appears to have gone back",
		kinds:       lease,
		breaks:      "R-TOKEN-2",
		check:       "fence/above-clock",
		mutate:      tokensInMicroseconds,
	},
	{
		name:        "interrupted-after-takeover-lost",
		description: "a finish as interrupted returns lost after a takeover, although the attempt has that outcome",
		kinds:       lease,
		breaks:      "R-FINISH-3",
		check:       "fence/taken-over",
		mutate: after(func(c *finish) {
			wasTakenOver := c.run(c.req.Job, c.req.Slot).Token > c.req.Token
			if wasTakenOver && c.req.Outcome == store.OutcomeInterrupted {
				c.answer.Recorded = false
			}
		}),
	},
	{
		name:        "token-always-one",
		description: "a claim-only store returns the attempt's number as the token",
		kinds:       claimOnly,
		breaks:      "R-DESCRIBE-1",
		check:       "taken/tokens-rise",
		mutate:      tokensFrom(func(*claim) store.Token { return 1 }),
	},
	{
		name:        "token-counter-not-atomic",
		description: "a claim-only store reads a job's token counter before the grant, and writes it afterwards",
		kinds:       claimOnly,
		breaks:      "R-DESCRIBE-1",
		check:       "linear/shared",
		mutate: func(r *rig) {
			counters := map[string]store.Token{} // by job
			read := map[processClaim]store.Token{}

			r.with(tokensFrom(func(c *claim) store.Token {
				counters[c.req.Job] = read[processClaim{by: c.by, id: c.req.ID}] + 1
				return counters[c.req.Job]
			}))
			r.with(before(func(c *claim) {
				r.mu.Lock()
				read[processClaim{by: c.by, id: c.req.ID}] = counters[c.req.Job]
				r.mu.Unlock()
				time.Sleep(time.Millisecond)
			}))
		},
	},
	{
		name:        "tokens-restart",
		description: "a claim-only store keeps the token counter of all jobs only in RAM",
		kinds:       claimOnly,
		breaks:      "R-DESCRIBE-1",
		check:       "server/crashed",
		mutate: func(r *rig) {
			var counter store.Token
			r.Crash = func() {
				r.mu.Lock()
				defer r.mu.Unlock()
				counter = 0
			}

			r.with(tokensFrom(func(*claim) store.Token {
				counter++
				return counter
			}))
		},
	},
	{
		name:        "tokens-expire",
		description: "a claim-only store deletes a job's token counter one memory window after the job's last grant",
		kinds:       claimOnly,
		breaks:      "R-DESCRIBE-1",
		check:       "taken/tokens-rise",
		mutate:      expiringCounters(func(c *claim) string { return c.req.Job }),

		needsCoveredWindow: true,
	},
	{
		name:        "shared-tokens-expire",
		description: "a claim-only store deletes a namespace's token counter one memory window after its last grant",
		kinds:       claimOnly,
		breaks:      "R-DESCRIBE-1",
		check:       "taken/tokens-rise",
		mutate:      expiringCounters(func(c *claim) string { return c.by.namespace }),

		needsCoveredWindow: true,
	},
}

// tokensInMicroseconds multiplies the model's tokens by 1000 in responses, and divides them in requests.
func tokensInMicroseconds(r *rig) {
	const factor = 1000
	toModel := func(t store.Token) store.Token {
		if t%factor != 0 {
			return min(t, 1) // never granted, or invalid
		}
		return t / factor
	}

	r.with(
		before(func(c *heartbeat) { c.req.Token = toModel(c.req.Token) }),
		before(func(c *finish) { c.req.Token = toModel(c.req.Token) }),
		after(func(c *claim) { c.answer.Token *= factor }),
		after(func(c *recall) {
			for i := range c.answer.Runs {
				c.answer.Runs[i].Token *= factor
			}
		}),
		after(func(c *history) {
			for i := range c.answer.Attempts {
				c.answer.Attempts[i].Token *= factor
			}
		}),
		after(func(c *jobs) {
			for i := range c.answer.Jobs {
				c.answer.Jobs[i].Last.Token *= factor
			}
		}),
	)
}

// expiringCounters takes each token from the counter that name selects. A counter starts again when
// it has not been used for the memory window.
func expiringCounters(name func(*claim) string) mutation {
	return func(r *rig) {
		counters := map[string]store.Token{}
		lastUse := map[string]time.Time{}

		r.with(tokensFrom(func(c *claim) store.Token {
			key := name(c)
			if time.Since(lastUse[key]) >= r.options.ClaimOnly.Memory.Window {
				counters[key] = 0
			}

			lastUse[key] = time.Now()
			counters[key]++
			return counters[key]
		}))
	}
}

// tokensFrom gives each new grant the token that next returns, and translates between that token and
// the model's in finishes and in the history. next runs under rig.mu.
func tokensFrom(next func(*claim) store.Token) mutation {
	type runKey struct {
		namespace string
		run
	}
	type tokens struct{ model, shown store.Token }

	return func(r *rig) {
		byRun := map[runKey]tokens{}

		showInGrant := on(store.VerdictWon, func(c *claim) {
			key := runKey{c.by.namespace, runOf(c)}
			if isRepeat := byRun[key].model == c.answer.Token; !isRepeat {
				byRun[key] = tokens{model: c.answer.Token, shown: next(c)}
			}
			c.answer.Token = byRun[key].shown
		})

		showInHistory := after(func(c *history) {
			for i, a := range c.answer.Attempts {
				c.answer.Attempts[i].Token = byRun[runKey{c.by.namespace, run{c.req.Job, a.Slot}}].shown
			}
		})

		acceptInFinish := before(func(c *finish) {
			r.mu.Lock()
			defer r.mu.Unlock()
			if t := byRun[runKey{c.by.namespace, run{c.req.Job, c.req.Slot}}]; c.req.Token == t.shown {
				c.req.Token = t.model
			}
		})

		r.with(showInGrant, showInHistory, acceptInFinish)
	}
}
