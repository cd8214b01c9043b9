package core

import (
	"context"

	"github.com/anarchon-go/anarchon/core/store"
)

var jobsMethod = storeMethod[*jobsQuery, store.JobsRequest, store.JobsAnswer]{func(s store.Store, ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	return store.Jobs(ctx, s, q)
}, (*machine).jobsAnswered}
