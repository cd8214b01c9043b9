package store

import "context"

// Batcher is a store that takes many writes in one call. Core then needs no goroutine for
// each of a thousand claims that are due at once.
type Batcher interface {
	Batches() Batches
}

// Batches are the writes of a store for many requests at once. Each function gives a result
// for each request, in their order, as the verb would have given it; the results are then the
// caller's. They are safe for concurrent use; for one that is nil the verb is called.
type Batches struct {
	// Of is the store whose verbs these are. Core uses them for that store only: a type that
	// embeds it inherits its method Batches, and must not have its own Claim passed by.
	Of Store

	Claim     func(context.Context, []ClaimRequest) []Result[ClaimAnswer]
	Heartbeat func(context.Context, []HeartbeatRequest) []Result[HeartbeatAnswer]
	Finish    func(context.Context, []FinishRequest) []Result[FinishAnswer]
}
