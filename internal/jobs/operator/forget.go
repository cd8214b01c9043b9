package operator

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// Forget hides jobs from tools until their next registration or grant. It deletes nothing; see
// [Operator.Prune]. The error matches store.ErrUnsupported if the store keeps no control records, and
// is a [PartialError] if only some jobs were forgotten.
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

// newJobGrace is how long after its registration a job is not taken for a removed one, because the
// caller may not have learned of the job yet.
const newJobGrace = 5 * time.Minute

// ForgetRemoved forgets the selected jobs, page by page, and returns how many it forgot. It skips
// the jobs that are forgotten already, so that their age keeps growing, and the jobs that are new or
// have an unfinished run.
func (o Operator) ForgetRemoved(ctx context.Context, sel Selection) (forgotten int, err error) {
	err = scanJobs(ctx, o.Store, sel, func(jobs []storedJob, now int64) error {
		var names []string
		for i := range jobs {
			if needsForgetting(&jobs[i], now) {
				names = append(names, jobs[i].name)
			}
		}

		done, err := o.updateJobs(ctx, names, func(job string, record *control.Job, _ int64) {
			if sel.contains(job) && !isNew(record, now) { // the job may have returned since the scan
				record.ForgottenAt = max(record.ForgottenAt, now)
			}
		})
		forgotten += done
		return err
	})
	if err != nil && (forgotten > 0 || store.IsUnknown(err)) {
		err = &incompleteError{done: fmt.Sprintf("jobs known to be forgotten: %d", forgotten), cause: err}
	}
	return forgotten, err
}

func needsForgetting(j *storedJob, now int64) bool {
	if j.unreadable || j.state.Unfinished || isNew(&j.record, now) {
		return false
	}
	return j.record.ForgottenAt == 0 || j.ranSinceForgotten()
}

func isNew(record *control.Job, now int64) bool {
	return record.Definition != nil && record.Definition.Since > now-newJobGrace.Milliseconds()
}
