package mutants

import (
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// fleetMutants remember a slot for as long as nothing disturbs it. They forget it early when
// instances stop, compete or start.
var fleetMutants = []mutantSpec{
	{
		name:        "expires-with-session",
		description: "a slot has a TTL of 30 s, which the winner's process renews until it ends",
		kinds:       both,
		breaks:      "R-MEMORY-1",
		check:       "memory/age",
		mutate: func(r *rig) {
			ends := map[run]time.Time{}
			r.with(on(store.VerdictWon, func(c *claim) {
				c.by.atEnd = append(c.by.atEnd, func() { ends[runOf(c)] = time.Now().Add(30 * time.Second) })
			}))
			r.with(forgetsAt(ends))
		},
	},
	{
		name:        "refusal-resets-expiry",
		description: "a refused claim of a claim-only store resets the slot's TTL to a minute",
		kinds:       claimOnly,
		breaks:      "R-MEMORY-1",
		check:       "memory/age",
		mutate: func(r *rig) {
			ends := map[run]time.Time{}
			r.with(forgetsAt(ends))
			r.with(on(store.VerdictFinished, func(c *claim) { ends[runOf(c)] = time.Now().Add(time.Minute) }))
		},
	},
	{
		name:        "start-deletes-stale-claims",
		description: "a claim-only plugin, when it starts, deletes the unfinished claims that are a minute old",
		kinds:       claimOnly,
		breaks:      "R-MEMORY-1",
		check:       "memory/age",
		mutate: func(r *rig) {
			unfinished := map[run]time.Time{} // the time of the grant
			ends := map[run]time.Time{}

			r.with(on(store.VerdictWon, func(c *claim) { unfinished[runOf(c)] = time.Now() }))
			r.with(after(func(c *finish) { delete(unfinished, run{job: c.req.Job, slot: c.req.Slot}) }))
			r.with(atStart(func() {
				for key, granted := range unfinished {
					if time.Since(granted) >= time.Minute {
						ends[key] = granted
					}
				}
			}))
			r.with(forgetsAt(ends))
		},
	},
}

// forgetsAt grants a run again after its time in ends, if it has one. rig.mu guards ends.
func forgetsAt(ends map[run]time.Time) mutation {
	return wonAnyway(store.VerdictFinished, func(c *claim) bool {
		end, ok := ends[runOf(c)]
		return ok && time.Now().After(end)
	})
}

// atStart calls f, under rig.mu, whenever a process starts.
func atStart(f func()) mutation {
	return func(r *rig) {
		r.layers = append(r.layers, func(*process, store.Store) wrap.Func {
			r.mu.Lock()
			defer r.mu.Unlock()
			f()
			return forward
		})
	}
}
