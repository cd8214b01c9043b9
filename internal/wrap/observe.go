package wrap

import (
	"context"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Observer is told of each request, nil of Describe, once it has its answer or error.
type Observer func(ctx context.Context, sent time.Time, request, answer any, err error)

// Observe returns s with an observer. That changes no call, so the store keeps its batches.
func Observe(s store.Store, see Observer) store.Store {
	return &observed{see, Store{To: s, By: func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
		sent := time.Now()
		answer, err := call(ctx)
		see(ctx, sent, request, answer, err)
		return answer, err
	}}}
}

type observed struct {
	see Observer
	Store
}

// Batches implements [store.Batcher].
func (o *observed) Batches() store.Batches {
	if batcher, ok := o.To.(store.Batcher); ok {
		if b := batcher.Batches(); b.Of == o.To {
			return store.Batches{Of: o, Claim: each(o.see, b.Claim), Heartbeat: each(o.see, b.Heartbeat), Finish: each(o.see, b.Finish)}
		}
	}
	return store.Batches{}
}

// each tells of each request of a batch.
func each[Q, A any](see Observer, many func(context.Context, []Q) []store.Result[A]) func(context.Context, []Q) []store.Result[A] {
	if many == nil {
		return nil
	}
	return func(ctx context.Context, qs []Q) []store.Result[A] {
		sent := time.Now()
		results := many(ctx, qs)
		for i := range min(len(qs), len(results)) {
			see(ctx, sent, qs[i], results[i].Answer, results[i].Err)
		}
		return results
	}
}
