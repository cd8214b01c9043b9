package mutants

import (
	"errors"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// batchMutants mishandle calls that are sent in one batch.
var batchMutants = []mutantSpec{
	{
		name:        "batch-shifted",
		description: "each claim in a batch gets the answer to another claim",
		kinds:       lease,
		breaks:      "R-BATCH-1",
		check:       "batch/many-at-once",
		mutate: batched(func(batch []*claim) {
			first := batch[0].req
			for i, c := range batch[1:] {
				batch[i].req = c.req
			}
			batch[len(batch)-1].req = first
			sendAll(batch)
		}),
	},
	{
		name:        "batch-all-or-nothing",
		description: "one invalid claim fails its whole batch",
		kinds:       lease,
		breaks:      "R-BATCH-1",
		check:       "batch/bad-neighbour",
		mutate: batched(func(batch []*claim) {
			sendAll(batch)
			hasInvalid := slices.ContainsFunc(batch, func(c *claim) bool { return errors.Is(c.err, store.ErrInvalid) })
			if hasInvalid {
				for _, c := range batch {
					c.fail(store.ErrInvalid, "another claim in the batch is invalid")
				}
			}
		}),
	},
	{
		name:        "batch-equal-fails",
		description: "the second of two identical claims in a batch fails",
		kinds:       lease,
		breaks:      "R-BATCH-1",
		check:       "batch/many-at-once",
		mutate: batched(func(batch []*claim) {
			for i, c := range batch {
				c.send()
				isDuplicate := slices.ContainsFunc(batch[:i], func(other *claim) bool { return other.req == c.req })
				if isDuplicate {
					c.fail(store.ErrUnknown, "the batch contains the same record twice")
				}
			}
		}),
	},
	{
		name:        "batch-one-lease",
		description: "all heartbeats in a batch get the lease of the first",
		kinds:       lease,
		breaks:      "R-BATCH-1",
		check:       "batch/finishes",
		mutate: batched(func(batch []*heartbeat) {
			for _, c := range batch {
				c.req.Lease = batch[0].req.Lease
				c.send()
			}
		}),
	},
	{
		name:        "batch-one-outcome",
		description: "all finishes in a batch get the outcome of the first",
		kinds:       lease,
		breaks:      "R-BATCH-1",
		check:       "batch/finishes",
		mutate: batched(func(batch []*finish) {
			for _, c := range batch {
				c.req.Outcome = batch[0].req.Outcome
				c.send()
			}
		}),
	},
}

func sendAll(batch []*claim) {
	for _, c := range batch {
		c.send()
	}
}

// batched groups the calls that a process makes within a millisecond, as a host does, and passes
// each group to serve. The first call to finish waiting serves the whole group.
func batched[Q, A any](serve func([]*call[Q, A])) mutation {
	return func(r *rig) {
		waiting := map[*process][]*call[Q, A]{}
		r.with(instead(func(c *call[Q, A]) {
			r.mu.Lock()
			waiting[c.by] = append(waiting[c.by], c)
			r.mu.Unlock()

			time.Sleep(time.Millisecond)

			r.mu.Lock()
			defer r.mu.Unlock()
			if slices.Contains(waiting[c.by], c) {
				serve(waiting[c.by])
				delete(waiting, c.by)
			}
		}))
	}
}
