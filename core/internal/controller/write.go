package controller

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/monotonic"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// edit changes the record at the store's time now, and reports whether there was anything to
// change. After a conflict it is applied to a newer record, so it must check its own preconditions.
type edit func(n *control.Namespace, now int64) (changed bool)

// writeState collects this instance's changes, so that one write carries all of them.
type writeState struct {
	edits []edit // not known to be stored, oldest first

	inFlight *control.Versioned[control.Namespace] // the record being written, or nil
	carried  int                                   // how many of edits that record includes

	answeredAt ReadSeq        // when the last write was answered
	resends    int            // consecutive conflicts and errors
	errors     int            // errors since the store last answered a write
	resendAt   monotonic.Time // time before which no write is sent
}

const (
	// maxEdits bounds the edits that accumulate while writes fail. An omitted edit is either made
	// again after a later read or only describes a run.
	maxEdits = 1024

	maxConflictBackoff = 2 * time.Second
	maxErrorBackoff    = 30 * time.Second
	// errorsBeforeWarning keeps a brief outage from causing a warning. A read succeeds between any
	// two writes, so repeated errors concern writes only.
	errorsBeforeWarning = 3
)

// addEdit queues an edit for the next step. Unless the caller sets needsStep, that step follows the
// next read, which may show that another instance has made the change already.
func (c *Controller) addEdit(e edit) {
	if c.Enforced() && len(c.writes.edits) < maxEdits {
		c.writes.edits = append(c.writes.edits, e)
	}
}

// applyEdits applies the queued edits to n, and discards those that have become unnecessary.
func (c *Controller) applyEdits(n *control.Namespace, storeNow int64) {
	c.writes.edits = slices.DeleteFunc(c.writes.edits, func(e edit) bool { return !e(n, storeNow) })
}

// write replaces the record with n, which includes the first carried edits. After a conflict or an
// error, it waits for a backoff and a new read instead.
func (c *Controller) write(now Time, n control.Namespace, carried int) {
	w := &c.writes
	mayResend := now.Mono >= w.resendAt && c.HasReadAfter(w.answeredAt)
	if w.resends > 0 && !mayResend {
		c.needRead(w.resendAt)
		return
	}

	_ = n.Prune(c.storeTime(now)) // a full record still has room for the fields that instances set
	w.inFlight = &control.Versioned[control.Namespace]{Value: n, Version: c.record.Version}
	w.carried = carried
	c.host.WriteRecord(w.inFlight.Encode(control.NamespaceKey))
}

// WriteAnswered handles the response to [Host.WriteRecord]. written is false after a conflict.
func (c *Controller) WriteAnswered(now Time, written bool, err error) {
	w := &c.writes
	sent := *w.inFlight
	w.inFlight = nil
	w.answeredAt = c.ReadSeq()
	c.needsStep = true

	switch {
	case err != nil:
		w.resends++
		w.resendAt = now.Mono.Add(c.backoff(w.resends, maxErrorBackoff))
		w.errors++
		if w.errors >= errorsBeforeWarning {
			c.reportProblem(now, Unwritable, err)
		}
	case !written:
		w.resends++
		w.errors = 0
		w.resendAt = now.Mono.Add(c.backoff(w.resends, maxConflictBackoff))
	default:
		w.resends = 0
		w.errors = 0
		w.edits = slices.Delete(w.edits, 0, min(w.carried, len(w.edits)))
		if c.Enforced() && c.record.Version == sent.Version { // otherwise a read has shown this write or a later one
			sent.Version++
			c.record = sent
			c.isRestoring = false
		}
	}
}
