package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// PauseAllOptions configures [Operator.PauseAll].
type PauseAllOptions struct {
	// NoWait makes PauseAll return as soon as the pause is stored, without waiting for [control.PauseDelay].
	NoWait bool
	// NoMarks omits the marks, so that the pause takes effect only as instances read the namespace record.
	NoMarks bool
	// Jobs names jobs to mark in addition to those that the store knows.
	Jobs []string
}

// AllResult describes what [Operator.PauseAll] or [Operator.ResumeAll] has changed. It is also
// valid together with a [PartialError].
type AllResult struct {
	Namespace bool        // the namespace is now paused, or its pause was ended
	Pause     store.Pause // the namespace pause, if Namespace is true
	Jobs      []JobPause  // the jobs whose marks were set or ended, sorted by name
	Kept      []string    // the jobs that were paused individually and stay so, sorted

	// The remaining fields are set by PauseAll.

	// AlreadyPaused is true if an active pause that lasts longer than the requested one was kept.
	AlreadyPaused bool
	// EffectiveAt is the store's time from which no instance starts a scheduled run. Marked jobs
	// are paused immediately.
	EffectiveAt int64
	// Effective is true if PauseAll has waited until EffectiveAt.
	Effective bool

	marker  *marker
	written time.Time // when the write of the namespace pause returned, on the local clock
}

// NeedsWait reports whether a namespace pause was stored that lasts beyond EffectiveAt.
func (r *AllResult) NeedsWait() bool { return r.EffectiveAt != 0 && r.EffectiveAt < r.Pause.Until }

// Wait waits until EffectiveAt and sets Effective, unless ctx ends first. It returns a [Refusal] if
// all jobs were resumed meanwhile. It is for callers that set NoWait in order to report the result
// before the wait.
func (r *AllResult) Wait(ctx context.Context) error {
	if wait.For(ctx, time.Until(r.written.Add(control.PauseDelay))) != nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, recheckTimeout)
	defer cancel()
	r.marker.refresh(ctx)
	err := r.marker.checkPauseHolds()
	r.Effective = err == nil
	return err
}

// recheckTimeout bounds the read after the wait.
const recheckTimeout = 5 * time.Second

// checkPauseHolds returns an error if the last read has shown that the namespace pause was ended or lost.
func (m *marker) checkPauseHolds() error {
	switch {
	case m.isLost:
		return errors.New("the store has lost the namespace's pause; check that the store persists its data, and pause all jobs again")
	case m.pause.By == "":
		return Refusal(fmt.Sprintf("all jobs were resumed meanwhile (%q), so the pause does not hold; "+
			"if it is still needed, pause all jobs again", m.pause.Why))
	}
	return nil
}

// PauseAll pauses the namespace for length, or until it is resumed if length is 0. It joins an active
// namespace pause (see [control.PausePart]) and revokes its exemptions, but never shortens it. The error
// matches [store.ErrUnsupported] if the store keeps no control records.
//
// PauseAll then marks the known jobs, and waits until every instance has seen the namespace pause,
// unless the pause or the deadline of ctx ends before that. If ctx is cancelled during the wait, the
// error is nil and Effective is false, because the pause is stored and takes effect regardless. If all
// jobs are resumed meanwhile, the error is a [Refusal].
func (o Operator) PauseAll(ctx context.Context, length time.Duration, opts PauseAllOptions) (AllResult, error) {
	if err := errors.Join(checkNames(opts.Jobs), o.ValidatePause(length)); err != nil {
		return AllResult{}, err
	}

	m := &marker{Operator: o, extraJobs: opts.Jobs}
	var started int64
	var err error
	m.now, err = o.updateNamespace(ctx, func(n *control.Namespace, now int64) error {
		started = cmp.Or(started, now) // a repeated attempt must not move the end
		mayHaveMarks := n.Pause.MayHaveMarks(now)
		n.StartPause(now, pauseUntil(started, length), o.Who+store.ForAll, o.Why)
		if started > n.Pause.RequestedAt() {
			n.Pause.RepeatedAt = started
		}
		if !mayHaveMarks {
			n.Pause.UnmarkedAt = n.Pause.RequestedAt()
		}
		m.pause = n.Pause
		return nil
	})
	if err != nil {
		return AllResult{}, err
	}

	res := AllResult{
		Namespace:     true,
		Pause:         m.pause.ForNonExempt(),
		AlreadyPaused: m.pause.Until > pauseUntil(started, length),
		EffectiveAt:   m.now + control.PauseDelay.Milliseconds(),
		marker:        m,
		written:       time.Now(),
	}
	if !opts.NoMarks {
		err = m.sync(ctx, &res)
	}
	if ended := m.checkPauseHolds(); ended != nil {
		return AllResult{}, errors.Join(ended, err)
	}

	deadline, hasDeadline := ctx.Deadline()
	lacksTime := hasDeadline && !deadline.After(res.written.Add(control.PauseDelay))
	if err != nil || opts.NoWait || !res.NeedsWait() || lacksTime {
		return res, err
	}
	err = res.Wait(ctx)
	return res, err
}

// ResumeAll ends the namespace pause and then the marks. Jobs that were paused by name stay paused. If
// all jobs are paused again meanwhile, that pause remains and the error is a [Refusal].
//
// If the namespace record is unsupported or damaged, ResumeAll ends the marks and then fails. If
// the pause has marks and the jobs cannot be listed, ResumeAll fails and changes nothing.
func (o Operator) ResumeAll(ctx context.Context) (AllResult, error) {
	if err := o.Validate(); err != nil {
		return AllResult{}, err
	}

	_, listErr := store.Jobs(ctx, o.Store, store.JobsRequest{Limit: 1})
	cannotList := errors.Is(listErr, store.ErrUnsupported)

	m := &marker{Operator: o}
	var res AllResult
	var started, requestedAt int64
	_, recordErr := o.updateNamespace(ctx, func(n *control.Namespace, now int64) error {
		if cannotList && n.Pause.MayHaveMarks(now) {
			return fmt.Errorf("%w: all jobs stay paused, because this user cannot list them; "+
				"resume as a user who can, which on Redis takes +scan: %v", store.ErrNotApplied, listErr)
		}

		requestedAt = cmp.Or(requestedAt, n.Pause.RequestedAt()) // a repeated attempt must not end a newer pause
		if n.Pause.RequestedAt() == requestedAt && n.EndPause(now, o.Who) {
			res.Namespace = true
		}

		started = cmp.Or(started, now) // a repeated attempt must recognize its own write
		if !res.Namespace && !n.Pause.ForNonExempt().Stands(now) {
			n.RecordResume([]string{control.AllJobs}, started)
		}
		m.pause = n.Pause
		m.now = now
		return nil
	})
	if err := resumeError(recordErr, res.Namespace); err != nil {
		return AllResult{}, err
	}

	res.Pause = m.pause.ForNonExempt()
	err := m.sync(ctx, &res)
	switch {
	case m.isPaused():
		refusal := fmt.Sprintf("all jobs were paused again meanwhile, and stay paused (%q); "+
			"to end that pause too, resume all jobs again", m.pause.ForNonExempt().String())
		return AllResult{}, errors.Join(Refusal(refusal), err)
	case err != nil:
		return res, err
	case recordErr != nil && len(res.Jobs) > 0: // use %v, because the marks were ended whatever the class
		return res, fmt.Errorf("the known jobs were resumed, but the namespace may still be paused: %v", recordErr)
	}
	return res, recordErr
}
