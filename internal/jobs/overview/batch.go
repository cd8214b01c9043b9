package overview

import "github.com/anarchon-go/anarchon/internal/jobs/operator"

// SkippedInBatch returns why a batch must not repeat the job's failed slot, or "". A manual run
// ignores a pause, so a paused job is repeated only if the operator has named it.
func (j *Job) SkippedInBatch(named bool) operator.Skipped {
	switch {
	case j.Paused() && !named:
		return operator.SkippedPaused
	case j.OpenRequest() != nil, j.Unfinished && j.Last.ByHand:
		return operator.SkippedRequested
	case j.Unfinished && j.LastRun().Retry > 0:
		return operator.SkippedRetried
	}
	return ""
}
