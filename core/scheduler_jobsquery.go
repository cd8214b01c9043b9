package core

import (
	"context"
	"errors"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/operator"
)

// jobsResult is the response to a jobs query.
type jobsResult struct {
	states  store.JobsAnswer
	records control.Snapshot // empty if the store keeps no control records
}

var jobsMethod = storeMethod[*jobsQuery, store.JobsRequest, jobsResult]{readJobs,
	func(m *machine, now instant, q *jobsQuery, r jobsResult, err error) {
		m.jobsAndRecordsAnswered(now, q, r.states, r.records, err)
	},
}

// readJobs reads the states of the jobs and then their control records. The order matters: a tool
// copies an ended pause to the record before it overwrites the pause in the state, so one of the
// two reads has the pause. If only the second read fails, the result still holds the states.
func readJobs(s store.Store, ctx context.Context, req store.JobsRequest) (r jobsResult, err error) {
	if r.states, err = store.Jobs(ctx, s, req); err != nil {
		return r, err
	}
	r.records, err = operator.Read(ctx, s, req.Jobs...)
	if _, damaged := errors.AsType[*control.DamagedError](err); damaged || errors.Is(err, store.ErrUnsupported) {
		err = nil // the controller warns about a damaged namespace record
	}
	return r, err
}
