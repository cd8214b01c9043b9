package storecall

import "sync/atomic"

// pendingCall is a batch of any method.
type pendingCall interface {
	run()
	abandon()
}

// workers runs calls that may block, and starts goroutines only as calls actually block. A thousand
// calls to a store that responds immediately therefore need only a few goroutines. No call waits
// for another call that blocks or exits its goroutine.
type workers struct {
	calls []pendingCall // read-only
	taken atomic.Int64
	spare atomic.Bool // a goroutine has been started that has not taken a call yet
}

// work runs calls until none are left. Before each call it makes sure that a spare goroutine exists
// to run the next one, in case this call does not return.
func (w *workers) work() {
	w.spare.Store(false)
	for {
		i := int(w.taken.Add(1)) - 1
		if i >= len(w.calls) {
			return
		}

		if i+1 < len(w.calls) && w.spare.CompareAndSwap(false, true) {
			go w.work()
		}
		w.calls[i].run()
	}
}
