package storekit

import (
	"context"
	"log/slog"

	"github.com/anarchon-go/anarchon/core/store"
)

// Backend is the interface that a plugin author implements. Embed [Unimplemented] so that the
// backend keeps compiling when a method is added, and so that a claim-only backend can omit the
// methods that it does not support.
//
// The factory passed to [Serve] creates the backend. The SDK then calls Configure once, Describe,
// the store's verbs (Claim, Heartbeat and so on) concurrently, and Close once. Info may be called
// at any time, even before Configure.
//
// The SDK validates every request and option before calling the backend, rejects
// store.OutcomeReleased for a claim-only backend, and converts panics to errors. It passes the
// items of a batch one at a time unless the backend implements [ClaimBatcher], [HeartbeatBatcher]
// or [FinishBatcher].
//
// A backend may also implement [store.JobsRecaller] and, if it supports leases, [store.Pauser],
// [store.Controller] and [store.Pruner]. If it does not, those calls return store.ErrUnsupported.
//
// Package store and docs/backends/protocol.md specify the verbs. Three rules are easy to get wrong: decide
// in one atomic step in the store; use the store's clock; and return store.ErrNotApplied only if
// the request definitely had no effect.
type Backend interface {
	// Info returns the plugin's name, version and option schema. It must not do I/O.
	Info() Info

	// Configure opens the store. cfg has been validated against Info().Options, and defaults are
	// filled in. Configure initializes an empty store. If the store has a newer format than the
	// backend supports, Configure returns store.ErrStoreFormat without changing anything.
	Configure(ctx context.Context, cfg Config) error

	store.Store

	// Close releases all resources. No verb is called during or after Close.
	Close(ctx context.Context) error

	mustEmbedUnimplemented()
}

// Env holds what the SDK provides to a backend.
type Env struct {
	// Logger writes to the host's log. Never nil.
	Logger *slog.Logger
}

// Factory creates an unconfigured backend. It must not do I/O.
type Factory func(env Env) Backend

// ClaimBatcher is implemented by backends that can process many claims in one call. ClaimBatch
// evaluates the requests in order, each atomically and as if it had been sent alone. Several
// requests may share one reading of the store's clock, taken after all their jobs are locked.
// ClaimBatch returns one result per request, in the same order. One failing request must not fail
// the others.
type ClaimBatcher interface {
	ClaimBatch(ctx context.Context, reqs []store.ClaimRequest) []store.Result[store.ClaimAnswer]
}

// HeartbeatBatcher is [ClaimBatcher] for heartbeats.
type HeartbeatBatcher interface {
	HeartbeatBatch(ctx context.Context, reqs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer]
}

// FinishBatcher is [ClaimBatcher] for finishes.
type FinishBatcher interface {
	FinishBatch(ctx context.Context, reqs []store.FinishRequest) []store.Result[store.FinishAnswer]
}

// Unimplemented returns store.ErrUnsupported from every verb. Backends must embed it.
type Unimplemented struct{}

func (Unimplemented) Configure(context.Context, Config) error { return store.ErrUnsupported }

func (Unimplemented) Describe(context.Context) (store.Description, error) {
	return store.Description{}, store.ErrUnsupported
}

func (Unimplemented) Claim(context.Context, store.ClaimRequest) (store.ClaimAnswer, error) {
	return store.ClaimAnswer{}, store.ErrUnsupported
}

func (Unimplemented) Heartbeat(context.Context, store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return store.HeartbeatAnswer{}, store.ErrUnsupported
}

func (Unimplemented) Finish(context.Context, store.FinishRequest) (store.FinishAnswer, error) {
	return store.FinishAnswer{}, store.ErrUnsupported
}

func (Unimplemented) Unfinished(context.Context, store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	return store.UnfinishedAnswer{}, store.ErrUnsupported
}

func (Unimplemented) History(context.Context, store.HistoryRequest) (store.HistoryAnswer, error) {
	return store.HistoryAnswer{}, store.ErrUnsupported
}

func (Unimplemented) Close(context.Context) error { return nil }
func (Unimplemented) mustEmbedUnimplemented()     {}
