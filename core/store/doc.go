// Package store defines the protocol between the scheduler and the store that its
// instances share: the request and response types, the errors, and the [Store] interface
// that package core calls. It imports only the standard library and contains none of the
// protocol's decision logic.
//
// # Duties of an implementation
//
// A store decides which of many concurrent instances may execute a run. An
// implementation must:
//
//   - Decide each [Store.Claim], [Store.Heartbeat] and [Store.Finish] in one atomic step
//     in the store, so that two callers never both act on the same state.
//   - Evaluate leases and lateness by the store's clock, never by the clock of the
//     plugin or the caller.
//   - Return the same grant for a repeated claim (same claim ID, attempt still open), so
//     that the caller can retry after a lost response.
//   - Distinguish requests that definitely had no effect ([ErrInvalid], [ErrNotApplied])
//     from requests that may have taken effect ([ErrUnknown]), and never resend a request
//     on its own.
//   - Renew a lease only when a caller requests it.
//
// The numbered rules are in docs/backends/protocol.md. Package rules implements them, and package
// conformance tests an implementation against them.
//
// # What the protocol does not promise
//
// The protocol does not provide exactly-once execution. An instance may crash in the
// middle of a run, and a stalled instance may wake up and continue briefly after its run
// was taken over. The fencing token protects only the resources that check it.
//
// # Time
//
// Slots and all other absolute times are Unix milliseconds. Durations are transmitted as
// whole milliseconds, and any fraction is dropped. Readings of the store's clock appear
// only in the store's responses.
package store
