package core

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/storecall"
	"github.com/anarchon-go/anarchon/internal/operator"
)

// namespaceRetryDelay is the minimum time between two failed registrations of the namespace.
const namespaceRetryDelay = 30 * time.Second

// namespaceRegistration detects that the store has lost its data. It needs no store calls of its
// own, because the namespace record is read with every sweep.
type namespaceRegistration struct {
	at      atomic.Int64 // the last [control.Namespace.RegisteredAt] that the registrar saw; 0 if none
	suspect atomic.Bool  // a read showed no value or another value since then

	redefinedAt atomic.Int64 // [control.Namespace.RedefinedAt] in the latest read
}

// compareRegistration wakes the registrar if at, from the latest read of the namespace record, is not
// the registration that the registrar knows. That read may merely precede the registration.
func (d *driver) compareRegistration(at int64) {
	if at == 0 || at != d.namespace.at.Load() {
		d.namespace.suspect.Store(true)
		d.wakeRegistrar()
	}
}

// registerNamespace registers the namespace before the first job, and again when compareRegistration
// asks for it. If the registration has changed, all jobs are queued, because the store may have lost
// their definitions. Errors are ignored, because the next read leads here again and the machine
// reports a namespace record that is unreadable.
func (r *registrar) registerNamespace(ctx context.Context) {
	known := r.namespace.at.Load()
	needed := r.namespace.suspect.Swap(false) || known == 0 && len(r.queue) > 0
	if !needed || time.Now().Before(r.namespaceRetryAt) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, registerTimeout)
	defer cancel()
	at, err := storecall.Await(ctx, func() (int64, error) { return operator.RegisterNamespace(ctx, r.store) })
	if err != nil {
		r.namespaceRetryAt = time.Now().Add(namespaceRetryDelay)
		return
	}
	if at == known {
		return
	}
	if known != 0 {
		r.warn("the store has lost the namespace's data, including its pauses, so paused jobs run again; pause them again, and check that the store persists its data")
	}
	r.namespace.at.Store(at)
	r.refreshAt = time.Now()
	r.fillQueue()
}
