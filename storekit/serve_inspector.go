package storekit

import (
	"context"
	"errors"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/internal/stores/joining"
)

// inspector is the read-only view of a backend that a plugin serves when [inspection.Env]
// is set. Unlike the backend, it opens a store that does not exist, and shows it as empty.
type inspector struct {
	Unimplemented // rejects the verbs that write
	backend       Backend
	empty         *inspection.EmptyError // nil if the backend opened its store
}

var _ store.Controller = (*inspector)(nil)

func (i *inspector) Info() Info { return i.backend.Info() }

func (i *inspector) Configure(ctx context.Context, cfg Config) error {
	err := i.backend.Configure(ctx, cfg)
	if errors.As(err, &i.empty) {
		return nil
	}
	return err
}

func (i *inspector) Describe(ctx context.Context) (store.Description, error) {
	if i.empty != nil {
		return i.empty.Describe(), nil
	}
	return i.backend.Describe(ctx)
}

func (i *inspector) Unfinished(ctx context.Context, req store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	if i.empty != nil {
		return store.UnfinishedAnswer{Now: i.empty.Now()}, nil
	}
	return i.backend.Unfinished(ctx, req)
}

func (i *inspector) History(ctx context.Context, req store.HistoryRequest) (store.HistoryAnswer, error) {
	if i.empty != nil {
		return store.HistoryAnswer{Now: i.empty.Now()}, nil
	}
	return i.backend.History(ctx, req)
}

// JoinedCalls passes on only the reads.
func (i *inspector) JoinedCalls() joining.Calls {
	if i.empty != nil {
		return joining.Calls{}
	}
	return joining.Calls{Backend: i, History: joining.Of(i.backend).History}
}

func (i *inspector) Jobs(ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
	if i.empty != nil {
		return store.JobsAnswer{Now: i.empty.Now()}, nil
	}
	return store.Jobs(ctx, i.backend, req)
}

func (i *inspector) GetControl(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	if i.empty != nil {
		return store.GetControlAnswer{Now: i.empty.Now()}, nil
	}
	return store.GetControl(ctx, i.backend, req)
}

// PutControl rejects the write. It exists because [store.Controller] requires both methods.
func (i *inspector) PutControl(context.Context, store.PutControlRequest) (store.PutControlAnswer, error) {
	return store.PutControlAnswer{}, store.ErrUnsupported
}

func (i *inspector) Close(ctx context.Context) error {
	if i.empty != nil {
		return nil // a backend whose Configure failed holds nothing
	}
	return i.backend.Close(ctx)
}
