package core

import (
	"context"

	"github.com/anarchon-go/anarchon/core/store"
)

// operatorStore is the scheduler's store as a control.Operator uses it. It protects every call
// with awaitStoreCall, and passes each job's new pause to the machine.
type operatorStore struct{ s *Scheduler }

func (o operatorStore) Describe(ctx context.Context) (store.Description, error) {
	return awaitStoreCall(ctx, func() (store.Description, error) { return o.s.store.Describe(ctx) })
}

func (o operatorStore) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	return awaitStoreCall(ctx, func() (store.ClaimAnswer, error) { return o.s.store.Claim(ctx, req) })
}

func (o operatorStore) Heartbeat(ctx context.Context, req store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return awaitStoreCall(ctx, func() (store.HeartbeatAnswer, error) { return o.s.store.Heartbeat(ctx, req) })
}

func (o operatorStore) Finish(ctx context.Context, req store.FinishRequest) (store.FinishAnswer, error) {
	return awaitStoreCall(ctx, func() (store.FinishAnswer, error) { return o.s.store.Finish(ctx, req) })
}

func (o operatorStore) Unfinished(ctx context.Context, req store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	return awaitStoreCall(ctx, func() (store.UnfinishedAnswer, error) { return o.s.store.Unfinished(ctx, req) })
}

func (o operatorStore) History(ctx context.Context, req store.HistoryRequest) (store.HistoryAnswer, error) {
	return awaitStoreCall(ctx, func() (store.HistoryAnswer, error) { return o.s.store.History(ctx, req) })
}

func (o operatorStore) Jobs(ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
	return awaitStoreCall(ctx, func() (store.JobsAnswer, error) { return store.Jobs(ctx, o.s.store, req) })
}

func (o operatorStore) GetControl(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	return awaitStoreCall(ctx, func() (store.GetControlAnswer, error) { return store.GetControl(ctx, o.s.store, req) })
}

func (o operatorStore) PutControl(ctx context.Context, req store.PutControlRequest) (store.PutControlAnswer, error) {
	return awaitStoreCall(ctx, func() (store.PutControlAnswer, error) { return store.PutControl(ctx, o.s.store, req) })
}

func (o operatorStore) Pause(ctx context.Context, req store.PauseRequest) (store.PauseAnswer, error) {
	ans, err := awaitStoreCall(ctx, func() (store.PauseAnswer, error) { return store.SetPause(ctx, o.s.store, req) })
	if err == nil {
		o.s.enqueue(inputFunc(func(m *machine, now instant) {
			if j := m.jobs[req.Job]; j != nil {
				j.recordPause(now, ans.Pause, ans.Now)
			}
		}))
	}
	return ans, err
}
