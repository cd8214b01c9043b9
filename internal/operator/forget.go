package operator

import (
	"cmp"
	"context"

	"github.com/anarchon-go/anarchon/internal/control"
)

// Forget hides jobs from tools until their next registration or grant. It deletes nothing, because
// the store must remember the jobs' claims. The error matches store.ErrUnsupported if the store
// keeps no control records, and is a [PartialError] if only some jobs were forgotten.
func (o Operator) Forget(ctx context.Context, jobs ...string) error {
	if err := checkNames(jobs); err != nil {
		return err
	}
	jobs = distinct(jobs)
	var at int64 // fixed by the first read, so that a repeated attempt recognizes its own write
	done, err := o.updateJobs(ctx, jobs, func(_ string, record *control.Job, now int64) {
		at = cmp.Or(at, now)
		record.ForgottenAt = max(record.ForgottenAt, at)
	})
	return (&PartialError{Done: done, Total: len(jobs), Err: err}).orNil()
}
