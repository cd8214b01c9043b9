package mutants

import (
	"sync/atomic"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// lostWriteMutants lose one kind of acknowledged write.
var lostWriteMutants = []mutantSpec{
	{
		name:        "grant-dies-with-plugin",
		description: "the store loses its runs when a process that won a claim ends",
		kinds:       lease,
		breaks:      "R-ERROR-4",
		check:       "kill/answered",
		mutate: func(r *rig) {
			forget := forgetful(r)
			r.with(on(store.VerdictWon, func(c *claim) { c.by.atEnd = append(c.by.atEnd, forget) }))
		},
	},
	{
		name:        "renewal-lost-when-killed",
		description: "after a crash of the store, a lease ends as it was granted, because heartbeats are kept only in RAM",
		kinds:       lease,
		breaks:      "R-LEASE-1",
		check:       "server/crashed-lease",
		mutate: func(r *rig) {
			var crashed atomic.Bool
			r.Crash = func() { crashed.Store(true) }

			grantedEnd := map[run]int64{}
			r.with(on(store.VerdictWon, func(c *claim) { grantedEnd[runOf(c)] = c.answer.Now + rules.MS(c.req.Lease) }))
			r.with(after(func(c *recall) {
				if !crashed.Load() {
					return
				}
				for i, u := range c.answer.Runs {
					end := grantedEnd[run{job: u.Job, slot: u.Slot}]
					c.answer.Runs[i].End = end
					c.answer.Runs[i].Left = max(0, rules.Span(end-c.answer.Now))
				}
			}))
		},
	},
}
