package record

import (
	"context"

	"github.com/anarchon-go/anarchon/core/store"
)

// router is implemented by a [Store] that needs to know which kind of request a step or read
// serves, so that it can send renewals ahead of claims. Each method must call evaluate once and
// return its results. The context that it passes reaches the Store's methods.
type router interface {
	RouteClaims(ctx context.Context, qs []store.ClaimRequest, evaluate func(context.Context) []store.Result[store.ClaimAnswer]) []store.Result[store.ClaimAnswer]
	RouteHeartbeats(ctx context.Context, qs []store.HeartbeatRequest, evaluate func(context.Context) []store.Result[store.HeartbeatAnswer]) []store.Result[store.HeartbeatAnswer]
	RouteFinishes(ctx context.Context, qs []store.FinishRequest, evaluate func(context.Context) []store.Result[store.FinishAnswer]) []store.Result[store.FinishAnswer]
}

// routeBatch calls evaluateBatch through route, a method of [router], if the store implements it.
func routeBatch[Q, A any](
	ctx context.Context, b *backend, qs []Q, v operation[Q, A],
	route func(router, context.Context, []Q, func(context.Context) []store.Result[A]) []store.Result[A],
) []store.Result[A] {
	evaluate := func(ctx context.Context) []store.Result[A] { return evaluateBatch(ctx, b, qs, v) }
	if r, ok := b.store.(router); ok {
		return route(r, ctx, qs, evaluate)
	}
	return evaluate(ctx)
}
