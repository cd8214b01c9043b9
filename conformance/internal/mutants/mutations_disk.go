package mutants

import (
	"sync"
	"sync/atomic"

	"github.com/anarchon-go/anarchon/core/store"
)

// diskMutants acknowledge writes that a stalled disk has not stored.
var diskMutants = []mutantSpec{
	{
		name:        "claim-before-journal",
		description: "a claim is acknowledged before the journal has it",
		kinds:       both,
		breaks:      "R-MEMORY-1",
		check:       "server/stalled-disk",
		mutate:      losesStalledWrites(fromFirstCall, win),
	},
	{
		name:        "finish-before-journal",
		description: "a finish is acknowledged before the journal has it",
		kinds:       both,
		breaks:      "R-MEMORY-1",
		check:       "server/stalled-disk",
		mutate:      losesStalledWrites(fromFirstCall, reportRecorded),
	},
	{
		name:        "repeated-claim-not-durable",
		description: "a repeated claim is granted from a write that is visible but not durable",
		kinds:       both,
		breaks:      "R-CLAIM-2",
		check:       "server/stalled-disk",
		mutate:      losesStalledWrites(fromRepeat, win),
	},
	{
		name:        "repeated-finish-not-durable",
		description: "a repeated finish is acknowledged from a write that is visible but not durable",
		kinds:       lease,
		breaks:      "R-MEMORY-1",
		check:       "server/stalled-disk",
		mutate:      losesStalledWrites(fromRepeat, reportRecorded),
	},
}

func reportRecorded(c *finish) { c.answer.Recorded = true }

// Values of the parameter fromCall of losesStalledWrites.
const (
	fromFirstCall = 1
	fromRepeat    = 2
)

// losesStalledWrites discards the requests of one type between a stall of the disk and the next
// crash. Each request is acknowledged from the given call onwards, and earlier calls time out.
func losesStalledWrites[Q comparable, A any](fromCall int64, acknowledge func(*call[Q, A])) mutation {
	return func(r *rig) {
		var stalled atomic.Bool
		var calls sync.Map // from Q to *atomic.Int64
		r.Stall = func() { stalled.Store(true) }
		r.Crash = func() { stalled.Store(false) }

		r.with(instead(func(c *call[Q, A]) {
			if !stalled.Load() {
				c.send()
				return
			}

			counter, _ := calls.LoadOrStore(c.req, new(atomic.Int64))
			n := counter.(*atomic.Int64).Add(1)
			if n < fromCall {
				c.fail(store.ErrUnknown, "timed out waiting for the disk")
				return
			}
			acknowledge(c)
		}))
	}
}
