// Package wrap intercepts all calls to a store. A type that embeds [Store] implements
// every verb, including the optional ones.
package wrap

import (
	"context"

	"github.com/anarchon-go/anarchon/core/store"
)

// Func intercepts one call. request is nil for Describe, and call invokes the wrapped store. Func
// returns the answer, which callers ignore if the error is not nil.
type Func func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error)

// Store passes every call to the store To through the interceptor By. Use a *Store, because stores
// may be compared with ==.
type Store struct {
	To store.Store
	By Func
}

func intercept[A any](ctx context.Context, by Func, request any, verb func(context.Context) (A, error)) (A, error) {
	a, err := by(ctx, request, func(ctx context.Context) (any, error) { return verb(ctx) })
	answer, _ := a.(A)
	return answer, err
}

func (s *Store) Describe(ctx context.Context) (store.Description, error) {
	return intercept(ctx, s.By, nil, s.To.Describe)
}

func (s *Store) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	return intercept(ctx, s.By, q, func(ctx context.Context) (store.ClaimAnswer, error) { return s.To.Claim(ctx, q) })
}

func (s *Store) Heartbeat(ctx context.Context, q store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return intercept(ctx, s.By, q, func(ctx context.Context) (store.HeartbeatAnswer, error) { return s.To.Heartbeat(ctx, q) })
}

func (s *Store) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	return intercept(ctx, s.By, q, func(ctx context.Context) (store.FinishAnswer, error) { return s.To.Finish(ctx, q) })
}

func (s *Store) Unfinished(ctx context.Context, q store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	return intercept(ctx, s.By, q, func(ctx context.Context) (store.UnfinishedAnswer, error) { return s.To.Unfinished(ctx, q) })
}

func (s *Store) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	return intercept(ctx, s.By, q, func(ctx context.Context) (store.HistoryAnswer, error) { return s.To.History(ctx, q) })
}

// Jobs implements [store.JobsRecaller].
func (s *Store) Jobs(ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	return intercept(ctx, s.By, q, func(ctx context.Context) (store.JobsAnswer, error) { return store.Jobs(ctx, s.To, q) })
}

// Pause implements [store.Pauser].
func (s *Store) Pause(ctx context.Context, q store.PauseRequest) (store.PauseAnswer, error) {
	return intercept(ctx, s.By, q, func(ctx context.Context) (store.PauseAnswer, error) { return store.SetPause(ctx, s.To, q) })
}

// GetControl implements [store.Controller].
func (s *Store) GetControl(ctx context.Context, q store.GetControlRequest) (store.GetControlAnswer, error) {
	return intercept(ctx, s.By, q, func(ctx context.Context) (store.GetControlAnswer, error) { return store.GetControl(ctx, s.To, q) })
}

// PutControl implements [store.Controller].
func (s *Store) PutControl(ctx context.Context, q store.PutControlRequest) (store.PutControlAnswer, error) {
	return intercept(ctx, s.By, q, func(ctx context.Context) (store.PutControlAnswer, error) { return store.PutControl(ctx, s.To, q) })
}

// Prune implements [store.Pruner].
func (s *Store) Prune(ctx context.Context, q store.PruneRequest) (store.PruneAnswer, error) {
	return intercept(ctx, s.By, q, func(ctx context.Context) (store.PruneAnswer, error) { return store.Prune(ctx, s.To, q) })
}
