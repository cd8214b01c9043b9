package mutants

import (
	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// leaseEndMutants report a wrong expiry of an attempt, or a wrong end of a lease.
var leaseEndMutants = []mutantSpec{
	{
		name:        "expiry-always",
		description: "the history reports the lease's end as the expiry, even of an attempt that ended in time",
		kinds:       lease,
		breaks:      "R-HISTORY-1",
		check:       "recall/lease-ends",
		mutate: rewriteExpiry(func(a *store.Attempt, ends leaseEnds) {
			if a.EndedAt != 0 {
				a.ExpiredAt = ends.renewed
			}
		}),
	},
	{
		name:        "expiry-is-end",
		description: "the history reports the end of an attempt that ended in time as its expiry",
		kinds:       lease,
		breaks:      "R-HISTORY-1",
		check:       "recall/lease-ends",
		mutate:      rewriteExpiry(func(a *store.Attempt, ends leaseEnds) { a.ExpiredAt = min(ends.renewed, a.EndedAt) }),
	},
	{
		name:        "expiry-without-renewals",
		description: "the history reports the end of the granted lease as the expiry, although the lease was renewed",
		kinds:       lease,
		breaks:      "R-HISTORY-1",
		check:       "recall/lease-ends",
		mutate: rewriteExpiry(func(a *store.Attempt, ends leaseEnds) {
			if a.ExpiredAt != 0 {
				a.ExpiredAt = ends.granted
			}
		}),
	},
	{
		name:        "expiry-at-takeover",
		description: "the history reports the time of the takeover as the expiry of a crashed attempt",
		kinds:       lease,
		breaks:      "R-HISTORY-1",
		check:       "recall/lease-ends",
		mutate: after(func(c *history) {
			attempts := c.answer.Attempts
			for i := 1; i < len(attempts); i++ {
				if attempts[i].Slot == attempts[i-1].Slot && attempts[i].ExpiredAt != 0 {
					attempts[i].ExpiredAt = attempts[i-1].StartedAt
				}
			}
		}),
	},
	{
		name:        "expiry-of-older-runs",
		description: "once a newer run exists, the history reports the end of a late attempt as its expiry",
		kinds:       lease,
		breaks:      "R-HISTORY-1",
		check:       "explore/rules",
		mutate: after(func(c *history) {
			attempts := c.answer.Attempts
			for i := 1; i < len(attempts); i++ {
				if attempts[i].Slot != attempts[i-1].Slot && attempts[i].ExpiredAt != 0 {
					attempts[i].ExpiredAt = attempts[i].EndedAt
				}
			}
		}),
	},

	{
		name:        "end-omitted",
		description: "recall of unfinished runs reports 0 as the end of every lease",
		kinds:       lease,
		breaks:      "R-RECALL-1",
		check:       "recall/fields",
		mutate: after(func(c *recall) {
			for i := range c.answer.Runs {
				c.answer.Runs[i].End = 0
			}
		}),
	},
	{
		name:        "end-without-renewals",
		description: "after a finish, recall of jobs reports the end of the lease as if it had not been renewed",
		kinds:       lease,
		breaks:      "R-RECALL-3",
		check:       "recall/lease-ends",
		mutate:      rewriteFinishedEnd(func(last store.Attempt, ends leaseEnds) int64 { return min(ends.granted, last.EndedAt) }),
	},
	{
		name:        "end-ignores-finish",
		description: "after a finish in time, recall of jobs still reports when the lease would have expired",
		kinds:       lease,
		breaks:      "R-RECALL-3",
		check:       "recall/lease-ends",
		mutate:      rewriteFinishedEnd(func(_ store.Attempt, ends leaseEnds) int64 { return ends.renewed }),
	},
	{
		name:        "end-at-late-finish",
		description: "after a late finish, recall of jobs reports the finish as the end of the lease",
		kinds:       lease,
		breaks:      "R-RECALL-3",
		check:       "recall/lease-ends",
		mutate:      rewriteFinishedEnd(func(last store.Attempt, _ leaseEnds) int64 { return last.EndedAt }),
	},
}

// leaseEnds holds the end of an attempt's lease as it was granted, and after all heartbeats.
type leaseEnds struct{ granted, renewed int64 }

// grant identifies an attempt.
type grant struct {
	job   string
	token store.Token
}

// trackLeaseEnds returns a map that the rig keeps current. It is guarded by rig.mu.
func trackLeaseEnds(r *rig) map[grant]leaseEnds {
	all := map[grant]leaseEnds{}
	r.with(on(store.VerdictWon, func(c *claim) {
		end := c.answer.Now + rules.MS(c.answer.Left)
		all[grant{job: c.req.Job, token: c.answer.Token}] = leaseEnds{granted: end, renewed: end}
	}))

	r.with(after(func(c *heartbeat) {
		key := grant{job: c.req.Job, token: c.req.Token}
		if ends := all[key]; c.answer.Renewed {
			ends.renewed = max(ends.renewed, c.answer.Now+rules.MS(c.req.Lease))
			all[key] = ends
		}
	}))
	return all
}

// rewriteExpiry applies change to every attempt in the history.
func rewriteExpiry(change func(*store.Attempt, leaseEnds)) mutation {
	return func(r *rig) {
		ends := trackLeaseEnds(r)
		r.with(after(func(c *history) {
			for i := range c.answer.Attempts {
				a := &c.answer.Attempts[i]
				change(a, ends[grant{job: c.req.Job, token: a.Token}])
			}
		}))
	}
}

// rewriteFinishedEnd replaces the End of every job whose last attempt succeeded.
func rewriteFinishedEnd(end func(last store.Attempt, ends leaseEnds) int64) mutation {
	return func(r *rig) {
		ends := trackLeaseEnds(r)
		r.with(after(func(c *jobs) {
			for i, j := range c.answer.Jobs {
				if j.Last.Status == store.StatusSuccess {
					c.answer.Jobs[i].End = end(j.Last, ends[grant{job: j.Job, token: j.Last.Token}])
				}
			}
		}))
	}
}
