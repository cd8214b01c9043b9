package mutants

import (
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// lockMutants hold a lock between the round trips of a call, or fail to.
var lockMutants = []mutantSpec{
	{
		name:        "lock-outlives-host",
		description: "a claim uses a transaction, whose lock the server keeps for as long as the connection is open",
		kinds:       both,
		breaks:      "R-ERROR-6",
		check:       "link/vanished",
		mutate:      func(r *rig) { r.with(inPlugin(instead(claimInTransaction)), keepStrandedLocks) },
	},
	{
		name:        "pause-undoes-finish",
		description: "a pause reads the job's record and writes it back without the lock, which undoes a finish in between",
		kinds:       lease,
		breaks:      "R-PAUSE-3",
		check:       "pause/runners",
		mutate:      inPlugin(pauseWithoutLock),
	},
}

// pauseWithoutLock acknowledges and discards a finish that arrives between the read and the write of
// a pause of its job.
func pauseWithoutLock(r *rig) {
	var reading sync.Map // the jobs whose record a pause has read and not yet written

	read := func(c *pause) {
		reading.Store(c.req.Job, true)
		defer reading.Delete(c.req.Job)

		c.runs(c.req.Job)
		time.Sleep(50 * time.Microsecond) // even a store without latency takes some time
	}
	finishUnlessRead := func(c *finish) {
		if _, isRead := reading.Load(c.req.Job); isRead {
			c.answer.Recorded = true
			return
		}
		c.send()
	}

	r.with(before(read), instead(finishUnlessRead))
}

// claimInTransaction takes four round trips, and holds a lock only between the second and the third.
// A check therefore misses the lock if it interrupts only the start or the end of a call.
func claimInTransaction(c *claim) {
	_, c.err = c.good.Describe(c.ctx) // BEGIN
	if c.err == nil {
		_, c.err = c.good.History(c.ctx, store.HistoryRequest{Job: c.req.Job, Limit: 1}) // SELECT FOR UPDATE
	}
	if c.err == nil {
		c.send() // UPDATE and COMMIT
	}
	if c.err == nil {
		_, _ = c.good.Describe(c.ctx) // resets the session
	}
}

// keepStrandedLocks is the server's side of claimInTransaction.
func keepStrandedLocks(r *rig) {
	var holders sync.Map // maps a job to the process that has locked it

	lock := func(c *history) {
		holder, isLocked := holders.Load(c.req.Job)
		if isLocked && holder.(*process).stranded.Load() {
			c.fail(store.ErrNotApplied, "the job is locked by another session")
			return
		}

		holders.Store(c.req.Job, c.by)
		c.send()
	}
	unlock := func(c *claim) { holders.Delete(c.req.Job) }

	r.with(instead(lock), after(unlock))
}
