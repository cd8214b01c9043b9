package mutants

import (
	"errors"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// batchBends mix up calls that go together.
var batchBends = []bent{
	{"batch-shifted", "of claims that go together, each gets the answer to another", lease, "R-BATCH-1", "batch/many-at-once",
		together(func(batch []*claim) {
			first := batch[0].req
			for i, c := range batch[1:] {
				batch[i].req = c.req
			}
			batch[len(batch)-1].req = first
			sendAll(batch)
		})},
	{"batch-all-or-nothing", "of claims that go together, one that is invalid fails all", lease, "R-BATCH-1", "batch/bad-neighbour",
		together(func(batch []*claim) {
			sendAll(batch)
			if slices.ContainsFunc(batch, func(c *claim) bool { return errors.Is(c.err, store.ErrInvalid) }) {
				for _, c := range batch {
					c.fail(store.ErrInvalid, "one of the batch is")
				}
			}
		})},
	{"batch-equal-fails", "of two equal claims that go together, the second fails", lease, "R-BATCH-1", "batch/many-at-once",
		together(func(batch []*claim) {
			for i, c := range batch {
				if c.send(); slices.ContainsFunc(batch[:i], func(other *claim) bool { return other.req == c.req }) {
					c.fail(store.ErrUnknown, "the record is there twice")
				}
			}
		})},
	{"batch-one-lease", "of heartbeats that go together, all get the lease of the first", lease, "R-BATCH-1", "batch/finishes",
		together(func(batch []*heartbeat) {
			for _, c := range batch {
				c.req.Lease = batch[0].req.Lease
				c.send()
			}
		})},
	{"batch-one-outcome", "of finishes that go together, all get the outcome of the first", lease, "R-BATCH-1", "batch/finishes",
		together(func(batch []*finish) {
			for _, c := range batch {
				c.req.Outcome = batch[0].req.Outcome
				c.send()
			}
		})},
}

func sendAll(batch []*claim) {
	for _, c := range batch {
		c.send()
	}
}

// together serves batches as a host makes them: of the calls of a process that come within a
// millisecond. Whoever has waited for so long serves all that wait.
func together[Q, A any](serve func([]*call[Q, A])) bend {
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
