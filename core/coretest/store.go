package coretest

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// Store is an in-memory store that implements the protocol exactly and has an unlimited memory
// window. It is safe for concurrent use and needs no cleanup.
type Store struct {
	st   *model.Store
	down atomic.Bool
}

var (
	_ store.Store        = (*Store)(nil)
	_ store.JobsRecaller = (*Store)(nil)
	_ store.Pauser       = (*Store)(nil)
	_ store.Controller   = (*Store)(nil)
	_ store.Pruner       = (*Store)(nil)
)

// NewStore returns an empty store of the given kind. The store uses the wall clock (virtual time in
// a synctest bubble) unless [WithClock] sets another. NewStore panics if kind is invalid.
func NewStore(kind store.Kind, options ...Option) *Store {
	var o model.Options
	switch kind {
	case store.KindLease:
	case store.KindClaimOnly:
		o.ClaimOnly = &model.ClaimOnly{}
	default:
		panic(fmt.Sprintf("coretest: %v is not a valid store kind; use store.KindLease or store.KindClaimOnly", kind))
	}

	for _, option := range options {
		if option.apply != nil {
			option.apply(&o)
		}
	}
	return &Store{st: model.New(o)}
}

// SetDown starts or ends a simulated outage. While the store is down, calls fail immediately with
// [store.ErrNotApplied], as if the server refused connections. The store's clock keeps running.
func (s *Store) SetDown(down bool) { s.down.Store(down) }

var errDown = fmt.Errorf("%w: %w", store.ErrNotApplied, errors.New("coretest: the store is down"))

// unlessDown calls operation, or fails without calling it during a simulated outage.
func unlessDown[Q, A any](s *Store, operation func(context.Context, Q) (A, error), ctx context.Context, req Q) (A, error) {
	if s.down.Load() {
		var zero A
		return zero, errDown
	}
	return operation(ctx, req)
}

// Describe implements [store.Store]. It succeeds even while the store is down.
func (s *Store) Describe(ctx context.Context) (store.Description, error) {
	return s.st.Describe(ctx)
}

// Claim implements [store.Store].
func (s *Store) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	return unlessDown(s, s.st.Claim, ctx, req)
}

// Heartbeat implements [store.Store].
func (s *Store) Heartbeat(ctx context.Context, req store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return unlessDown(s, s.st.Heartbeat, ctx, req)
}

// Finish implements [store.Store].
func (s *Store) Finish(ctx context.Context, req store.FinishRequest) (store.FinishAnswer, error) {
	return unlessDown(s, s.st.Finish, ctx, req)
}

// Unfinished implements [store.Store].
func (s *Store) Unfinished(ctx context.Context, req store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	return unlessDown(s, s.st.Unfinished, ctx, req)
}

// History implements [store.Store].
func (s *Store) History(ctx context.Context, req store.HistoryRequest) (store.HistoryAnswer, error) {
	return unlessDown(s, s.st.History, ctx, req)
}

// Jobs implements [store.JobsRecaller].
func (s *Store) Jobs(ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
	return unlessDown(s, s.st.Jobs, ctx, req)
}

// Pause implements [store.Pauser].
func (s *Store) Pause(ctx context.Context, req store.PauseRequest) (store.PauseAnswer, error) {
	return unlessDown(s, s.st.Pause, ctx, req)
}

// GetControl implements [store.Controller].
func (s *Store) GetControl(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	return unlessDown(s, s.st.GetControl, ctx, req)
}

// PutControl implements [store.Controller].
func (s *Store) PutControl(ctx context.Context, req store.PutControlRequest) (store.PutControlAnswer, error) {
	return unlessDown(s, s.st.PutControl, ctx, req)
}

// Prune implements [store.Pruner].
func (s *Store) Prune(ctx context.Context, req store.PruneRequest) (store.PruneAnswer, error) {
	return unlessDown(s, s.st.Prune, ctx, req)
}
