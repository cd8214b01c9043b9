package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// ErrNoRequest means that the namespace record does not hold the request.
var ErrNoRequest = fmt.Errorf("%w: the store has no such request", store.ErrNotApplied)

// Submit records a request for a manual run by the operator, and returns the request as it is
// stored. r needs only Job. ID defaults to the store's time, and Expires to [control.DefaultExpiry] after
// that time. Repeating a request with the same ID records nothing, so after an unknown outcome the
// result still has the ID. The errors of [control.Namespace.Submit] also match [store.ErrNotApplied].
func (o Operator) Submit(ctx context.Context, r control.Request) (control.Request, error) {
	return o.submit(ctx, r, nil)
}

// admitFunc returns an error unless a new request may be added to n. It is called within the update of
// n, so no other request can come between the check and the write.
type admitFunc func(n *control.Namespace, now int64) error

// submit is [Operator.Submit] with a further check, which may be nil. A request that is already stored
// is not checked, so a double click succeeds.
func (o Operator) submit(ctx context.Context, r control.Request, admit admitFunc) (control.Request, error) {
	r, err := o.trySubmit(ctx, r, admit)
	if errors.Is(err, control.ErrRecordFull) && o.markEndedReruns(ctx) {
		return o.trySubmit(ctx, r, admit)
	}
	return r, err
}

// markEndedReruns records the end of re-runs, which instances do only a minute after the start, so
// that their requests can be dropped. It reports whether it has recorded any.
func (o Operator) markEndedReruns(ctx context.Context) bool {
	// The runs are read second, so a run that the record shows as started is listed unless it has ended.
	records, err := Read(ctx, o.Store)
	started := records.Namespace.Value.UnfinishedReruns(records.Now)
	if err != nil || len(started) == 0 {
		return false
	}

	var jobs []string
	for _, r := range started {
		jobs = append(jobs, r.Job)
	}
	runs, err := Unfinished(ctx, o.Store, distinct(jobs)...)
	ended := slices.DeleteFunc(started, func(r control.Request) bool { return findRun(runs, r.Job, r.Slot) != nil })
	if err != nil || len(ended) == 0 {
		return false
	}

	_, err = o.updateNamespace(ctx, func(n *control.Namespace, now int64) error {
		for _, e := range ended {
			if r := n.RequestOfRun(e.Job, e.Slot); r != nil {
				r.EndedAt = cmp.Or(r.EndedAt, now)
			}
		}
		return nil
	})
	return err == nil
}

func (o Operator) trySubmit(ctx context.Context, r control.Request, admit admitFunc) (control.Request, error) {
	if err := errors.Join(store.CheckName("job", r.Job), o.Validate()); err != nil {
		return r, err
	}

	r.Who = o.Who
	r.Why = o.Why
	var stored control.Request
	_, err := o.updateNamespace(ctx, func(n *control.Namespace, now int64) error {
		r.ID = cmp.Or(r.ID, now)
		if admit != nil && n.Request(r.Job, r.ID) == nil {
			if err := admit(n, now); err != nil {
				return err
			}
		}

		// An error without a class would count as an unknown outcome, but n.Submit writes nothing.
		if err := n.Submit(r, now); store.IsUnknown(err) {
			return notApplied{err}
		} else if err != nil {
			return err
		}

		stored = *n.Request(r.Job, r.ID)
		return nil
	})
	if err != nil {
		return r, err
	}
	return stored, nil
}

// Withdraw closes a request that no instance has bound, and returns the request as it is stored
// afterwards. A bound or closed request is returned unchanged, so the caller must check Outcome.
func (o Operator) Withdraw(ctx context.Context, job string, id int64) (control.Request, error) {
	var stored control.Request
	_, err := o.updateNamespace(ctx, func(n *control.Namespace, now int64) error {
		r := n.Request(job, id)
		if r == nil {
			return ErrNoRequest
		}

		// Close an expired request too, so that an instance that read it earlier cannot bind it.
		isUnbound := r.Slot == 0
		if r.Outcome == "" && isUnbound {
			r.Outcome = control.Withdrawn
			r.ClosedAt = now
			if now >= r.Expires {
				r.Outcome = control.Expired
			}
		}
		stored = *r
		return nil
	})
	if err != nil {
		return control.Request{}, err
	}
	return stored, nil
}
