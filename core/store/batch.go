package store

import "context"

// Batcher is implemented by stores that accept many writes in one call. With a Batcher, the
// scheduler does not need one goroutine per claim when thousands of claims are due at the same
// time. While a call is in flight, the scheduler collects further requests for the next call, so a
// slower store gets fewer and larger calls.
type Batcher interface {
	Batches() Batches
}

// Batches holds the batch versions of a store's write methods. Each function returns one result per
// request, in request order, and each result is what the corresponding [Store] method would have
// returned. The caller owns the returned slice. The functions must be safe for concurrent use. If a
// function is nil, the scheduler calls the corresponding Store method for each request.
type Batches struct {
	// Of is the store that the functions belong to. The scheduler uses the functions only if Of is
	// the store that it was given, because a wrapper that embeds the store inherits the Batches
	// method, and the wrapper's own Claim must not be bypassed.
	Of Store

	Claim     func(context.Context, []ClaimRequest) []Result[ClaimAnswer]
	Heartbeat func(context.Context, []HeartbeatRequest) []Result[HeartbeatAnswer]
	Finish    func(context.Context, []FinishRequest) []Result[FinishAnswer]
}
