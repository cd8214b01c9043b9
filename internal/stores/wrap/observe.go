package wrap

import (
	"context"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Observer is called after each request with its answer or error. request is nil for Describe.
type Observer func(ctx context.Context, sent time.Time, request, answer any, err error)

// Observe returns a store that reports each call of s to observe. An observer cannot alter calls,
// so the returned store keeps the batch support of s.
func Observe(s store.Store, observe Observer) store.Store {
	interceptor := func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
		sent := time.Now()
		answer, err := call(ctx)
		observe(ctx, sent, request, answer, err)
		return answer, err
	}
	return &observed{observe: observe, Store: Store{To: s, By: interceptor}}
}

type observed struct {
	observe Observer
	Store
}

// Batches implements [store.Batcher].
func (o *observed) Batches() store.Batches {
	batcher, ok := o.To.(store.Batcher)
	if !ok {
		return store.Batches{}
	}
	b := batcher.Batches()
	if b.Of != o.To { // o.To only embeds a Batcher, whose batches would bypass o.To
		return store.Batches{}
	}

	return store.Batches{
		Of:        o,
		Claim:     observeBatch(o.observe, b.Claim),
		Heartbeat: observeBatch(o.observe, b.Heartbeat),
		Finish:    observeBatch(o.observe, b.Finish),
	}
}

// observeBatch wraps many so that observe is called for each request of a batch.
func observeBatch[Q, A any](observe Observer, many func(context.Context, []Q) []store.Result[A]) func(context.Context, []Q) []store.Result[A] {
	if many == nil {
		return nil
	}
	return func(ctx context.Context, requests []Q) []store.Result[A] {
		sent := time.Now()
		results := many(ctx, requests)
		for i := range min(len(requests), len(results)) {
			observe(ctx, sent, requests[i], results[i].Answer, results[i].Err)
		}
		return results
	}
}
