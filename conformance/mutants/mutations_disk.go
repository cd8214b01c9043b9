package mutants

import (
	"sync"
	"sync/atomic"

	"github.com/anarchon-go/anarchon/core/store"
)

// diskMutants acknowledge writes that a stalled disk has not stored.
var diskMutants = []mutantSpec{
	{"claim-before-journal", "a claim is acknowledged before the journal has it", both, "R-MEMORY-1", "server/stalled-disk",
		losesStalledWrites(1, win)},
	{"finish-before-journal", "a finish is acknowledged before the journal has it", both, "R-MEMORY-1", "server/stalled-disk",
		losesStalledWrites(1, reportRecorded)},
	{"repeated-claim-not-durable", "a repeated claim is granted from a write that is visible but not durable", both, "R-CLAIM-2", "server/stalled-disk",
		losesStalledWrites(2, win)},
	{"repeated-finish-not-durable", "a repeated finish is acknowledged from a write that is visible but not durable", lease, "R-MEMORY-1", "server/stalled-disk",
		losesStalledWrites(2, reportRecorded)},
}

func reportRecorded(c *finish) { c.answer.Recorded = true }

// losesStalledWrites discards the requests of one type between a stall of the disk and the next
// crash. Each request is acknowledged from the given call onwards, and earlier calls time out.
func losesStalledWrites[Q comparable, A any](fromCall int64, acknowledge func(*call[Q, A])) mutation {
	return func(r *rig) {
		var stalled atomic.Bool
		var calls sync.Map // from Q to *atomic.Int64
		r.Stall, r.Crash = func() { stalled.Store(true) }, func() { stalled.Store(false) }
		r.with(instead(func(c *call[Q, A]) {
			if !stalled.Load() {
				c.send()
				return
			}
			if n, _ := calls.LoadOrStore(c.req, new(atomic.Int64)); n.(*atomic.Int64).Add(1) < fromCall {
				c.fail(store.ErrUnknown, "timed out waiting for the disk")
				return
			}
			acknowledge(c)
		}))
	}
}
