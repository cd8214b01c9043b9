package operator

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/wait"
)

// PauseAllOptions configures [Operator.PauseAll].
type PauseAllOptions struct {
	// NoWait makes PauseAll return as soon as the pause is stored, without waiting for [control.PauseDelay].
	NoWait bool
	// NoMarks omits the pause of each known job, which only instances without support for control
	// records need. It has no effect if the store keeps no control records.
	NoMarks bool
	// Jobs names jobs to mark in addition to those that the store knows.
	Jobs []string
}

// AllResult describes what [Operator.PauseAll] or [Operator.ResumeAll] has changed. It is also
// valid together with a [PartialError].
type AllResult struct {
	// Namespace is true if the namespace is now paused, or if its pause was ended. After PauseAll,
	// false means that the store keeps no control records, so that only Jobs are paused.
	Namespace bool
	Pause     store.Pause // the namespace pause, if Namespace is true
	Jobs      []JobPause  // the jobs whose marks were set or ended, sorted by name
	Kept      []string    // the jobs that were paused individually and stay so, sorted

	// The remaining fields are set by PauseAll if Namespace is true.

	// AlreadyPaused is true if an active pause that lasts longer than the requested one was kept.
	AlreadyPaused bool
	// EffectiveAt is the store's time from which no instance starts a scheduled run. Marked jobs
	// are paused immediately.
	EffectiveAt int64
	// Effective is true if PauseAll has waited until EffectiveAt.
	Effective bool

	written time.Time // when the write of the namespace pause returned, on the local clock
}

// NeedsWait reports whether a namespace pause was stored that lasts beyond EffectiveAt.
func (r *AllResult) NeedsWait() bool { return r.EffectiveAt != 0 && r.EffectiveAt < r.Pause.Until }

// Wait waits until EffectiveAt and sets Effective, unless ctx ends first. It is for callers that
// set NoWait in order to report the result before the wait.
func (r *AllResult) Wait(ctx context.Context) {
	r.Effective = wait.For(ctx, control.PauseDelay-time.Since(r.written)) == nil
}

// PauseAll pauses the namespace for length, or until it is resumed if length is 0. It extends an
// active namespace pause and revokes its exemptions, but never shortens it.
//
// PauseAll also marks each known job with a pause of its own (see [store.ForAll]), unless the job
// was paused individually. It then waits until every instance has seen the namespace pause, unless
// the pause ends before that. If ctx ends during the wait, the error is nil and Effective is false,
// because the pause is stored and takes effect regardless.
func (o Operator) PauseAll(ctx context.Context, length time.Duration, opts PauseAllOptions) (AllResult, error) {
	if err := errors.Join(checkNames(opts.Jobs), o.ValidatePause(length)); err != nil {
		return AllResult{}, err
	}
	// Read first, so that nothing is changed if the jobs must be marked and cannot be listed.
	inv, listErr := ReadInventory(ctx, o.Store)
	if listErr != nil && !(opts.NoMarks && errors.Is(listErr, store.ErrUnsupported)) {
		return AllResult{}, listErr
	}
	res, err := o.pauseNamespace(ctx, length)
	if ignoreUnsupported(err) != nil {
		return AllResult{}, err
	}
	mark := store.PauseRequest{Until: res.Pause.Until, By: res.Pause.By, Why: res.Pause.Why}
	if !res.Namespace {
		if listErr != nil {
			return AllResult{}, listErr
		}
		mark = store.PauseRequest{Until: pauseUntil(inv.Now, length), By: o.Who + store.ForAll, Why: o.Why}
	}
	var jobs []string
	jobs, res.Kept = jobsToMark(&inv, opts.Jobs, mark.Until)
	if !opts.NoMarks || !res.Namespace {
		if err = o.keepPauses(ctx, jobs, inv.States, inv.Now, false); err == nil {
			res.Jobs, err = o.setPauses(ctx, jobs, mark)
		}
	}
	if err != nil {
		return res, (&PartialError{Namespace: res.Namespace, Done: len(res.Jobs), Total: len(jobs), Err: err}).orNil()
	}
	if !opts.NoWait && res.NeedsWait() {
		res.Wait(ctx)
	}
	return res, nil
}

func (o Operator) pauseNamespace(ctx context.Context, length time.Duration) (AllResult, error) {
	res := AllResult{Namespace: true}
	var until int64
	now, err := o.updateNamespace(ctx, func(n *control.Namespace, now int64) error {
		if until == 0 { // a repeated attempt must not move the end
			until = pauseUntil(now, length)
		}
		n.StartPause(now, until, o.Who+store.ForAll, o.Why)
		res.Pause, res.AlreadyPaused = n.Pause.Whole(), n.Pause.Until > until
		return nil
	})
	if err != nil {
		return AllResult{}, err
	}
	res.EffectiveAt, res.written = now+control.PauseDelay.Milliseconds(), time.Now()
	return res, nil
}

// jobsToMark returns the jobs that need a mark that lasts until the given time, and the jobs that
// were paused individually. A mark would replace such a pause, and ResumeAll would then end it.
func jobsToMark(inv *Inventory, extra []string, until int64) (jobs, kept []string) {
	// Include forgotten jobs, because an instance that does not register jobs may still have them.
	for _, job := range distinct(slices.Concat(inv.Names(), slices.Collect(maps.Keys(inv.States)), extra)) {
		switch p := inv.States[job].Pause; {
		case p.Stands(inv.Now) && !p.IsForAll():
			kept = append(kept, job)
		case !p.Stands(inv.Now) || p.Until < until:
			jobs = append(jobs, job)
		}
	}
	return jobs, kept
}

// ResumeAll ends the namespace pause and the marks that [Operator.PauseAll] has set. Jobs that were
// paused individually stay paused.
func (o Operator) ResumeAll(ctx context.Context) (AllResult, error) {
	if err := o.Validate(); err != nil {
		return AllResult{}, err
	}
	var res AllResult
	_, err := o.updateNamespace(ctx, func(n *control.Namespace, now int64) error {
		if n.EndPause(now, o.Who) {
			res = AllResult{Namespace: true, Pause: n.Pause.Whole()}
		}
		return nil
	})
	if err := resumeError(err, res.Namespace); err != nil {
		return AllResult{}, err
	}
	hasRecords := err == nil
	if !hasRecords {
		res = AllResult{}
	}
	states, now, err := readStates(ctx, o.Store, nil)
	if hasRecords && errors.Is(err, store.ErrUnsupported) {
		return res, nil // PauseAll sets no marks in a store that cannot list jobs
	}
	var jobs []string
	for _, job := range slices.Sorted(maps.Keys(states)) {
		if p := states[job].Pause; p.Stands(now) && p.IsForAll() {
			jobs = append(jobs, job)
		} else if p.Stands(now) {
			res.Kept = append(res.Kept, job)
		}
	}
	if err == nil {
		res.Jobs, err = o.setPauses(ctx, jobs, store.PauseRequest{By: o.Who, Why: o.Why})
	}
	return res, (&PartialError{Namespace: res.Namespace, Done: len(res.Jobs), Total: len(jobs), Err: err}).orNil()
}
