package store

import "context"

// Store is the interface that the scheduler needs from a backend: claim, heartbeat, finish, two
// read operations that the protocol calls recall ([Store.Unfinished] and [Store.History]), and a
// description of the store. [JobsRecaller], [Pauser], [Controller], [Pruner] and [Batcher] are
// optional extensions.
//
// All methods must be safe for concurrent use and should return when their context is done. A call
// that is cancelled after its request was sent may still take effect, and returns [ErrUnknown].
// Errors are classified as [ErrInvalid], [ErrNotApplied] or [ErrUnknown], and any other error is
// treated as ErrUnknown. A refused claim is reported as a [Verdict], never as an error.
//
// If a call does not return when its context is done, the scheduler abandons the call one second
// later. The call's goroutine remains until the call returns.
type Store interface {
	// Describe returns the capabilities of the store as it is configured. The result does not
	// change while the store is open.
	Describe(ctx context.Context) (Description, error)

	// Claim requests permission to execute a run. Retrying with the same [ClaimID] is safe, and is
	// the only correct response to [ErrUnknown].
	Claim(ctx context.Context, req ClaimRequest) (ClaimAnswer, error)

	// Heartbeat renews the lease of an open attempt. Claim-only backends return [ErrUnsupported].
	Heartbeat(ctx context.Context, req HeartbeatRequest) (HeartbeatAnswer, error)

	// Finish ends an attempt. With [OutcomeReleased], it hands the run over to another instance.
	Finish(ctx context.Context, req FinishRequest) (FinishAnswer, error)

	// Unfinished returns the runs that have started and not ended. Claim-only backends return
	// [ErrUnsupported].
	Unfinished(ctx context.Context, req UnfinishedRequest) (UnfinishedAnswer, error)

	// History returns the attempts of one job, newest first.
	History(ctx context.Context, req HistoryRequest) (HistoryAnswer, error)
}

// Result is the response to one request of a batch. Err is nil or belongs to one of the three error
// classes. It applies only to this request: an invalid request does not fail the rest of the batch.
type Result[A any] struct {
	Answer A
	Err    error
}
