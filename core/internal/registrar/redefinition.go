package registrar

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/storecall"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

// During a deploy, instances of two versions register different definitions of a job, and the version
// that registers last need not be the one that survives. An instance that replaces a definition
// therefore announces that in the namespace record, which every instance reads anyway. A few minutes
// later, the instances that are still running register all their jobs again. Versions that both stay
// alternate at that interval, and a fleet that agrees makes no further calls.

const (
	// redefineDelay is the maximum time from a redefinition to the refresh that it causes. Most
	// deploys have stopped the old instances by then.
	redefineDelay = 3 * time.Minute
	// redefineDelayPerBatch extends redefineDelay, which bounds the rate of store calls of an
	// instance with very many jobs whose definitions keep changing.
	redefineDelayPerBatch = 2 * time.Second
)

// announceRedefinition updates the namespace record if this instance has replaced a definition. After
// an error it backs off, because a damaged or unwritable record can stay so. With Options.IdlePoll, the
// resend waits for an idle poll, so that it does not wake the store.
func (r *Registrar) announceRedefinition(ctx context.Context) {
	if !r.mustAnnounce || ctx.Err() != nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, registerTimeout)
	defer cancel()
	_, err := storecall.Await(ctx, func() (struct{}, error) {
		return struct{}{}, operator.AnnounceRedefinition(ctx, r.store)
	})
	if err == nil {
		r.mustAnnounce = false
		r.announceDelay = 0
		return
	}

	r.announceDelay = min(max(2*r.announceDelay, namespaceResendDelay), registerInterval)
	r.announceAt = r.host.NextPoll(time.Now().Add(r.announceDelay))
}

// advanceRefresh moves the next refresh forward if there is a new announcement. That includes this
// instance's own, because another instance can replace a definition and stop before it announces that.
func (r *Registrar) advanceRefresh() {
	redefinedAt := r.redefinedAt.Load()
	if redefinedAt == r.seenRedefinedAt {
		return
	}
	r.seenRedefinedAt = redefinedAt

	batches := r.host.JobCount() / registerBatch
	delay := r.shorten(redefineDelay) + time.Duration(batches)*redefineDelayPerBatch
	age := max(time.Since(store.Time(redefinedAt)), 0)
	sinceRefresh := time.Since(r.refreshedAt)
	if age-sinceRefresh >= delay { // the last refresh was late enough
		return
	}

	if due := time.Now().Add(delay - min(age, sinceRefresh)); due.Before(r.refreshAt) {
		r.refreshAt = due
	}
}

// recordShutdown protects the first slot of each changed schedule, in case another version has
// registered its schedule since this instance's last refresh.
func (r *Registrar) recordShutdown(ctx context.Context) {
	r.queue = slices.Collect(maps.Keys(r.rescheduled))

	// After each pass, the queue holds the jobs whose records another writer changed first.
	for len(r.queue) > 0 {
		if err := r.registerQueue(ctx, operator.RecordShutdown); err != nil {
			return
		}
	}
}
