// Package joining lets a bundled backend serve concurrent calls of History or Pause in one round trip.
// The protocol has one call for each, and the plugin's server joins them.
package joining

import (
	"context"

	"github.com/anarchon-go/anarchon/core/store"
)

// Calls holds a backend's batch functions. Each returns what the single calls would return in order,
// so a request that fails must not fail the others. A function is nil if concurrent calls are faster.
type Calls struct {
	// Backend is the pointer whose History and Pause the functions replace.
	Backend store.Store

	History func(context.Context, []store.HistoryRequest) []store.Result[store.HistoryAnswer]
	Pause   func(context.Context, []store.PauseRequest) []store.Result[store.PauseAnswer]
}

// Of returns the batch functions of a configured backend. A type that only inherits them by embedding
// has none, because they would bypass its own History and Pause.
func Of(backend store.Store) Calls {
	joiner, ok := backend.(interface{ JoinedCalls() Calls })
	if !ok {
		return Calls{}
	}

	calls := joiner.JoinedCalls()
	if calls.Backend != backend {
		return Calls{}
	}
	return calls
}

// Through returns the batch functions of inner for a wrapper that does not change its calls.
func Through(wrapper, inner store.Store) Calls {
	calls := Of(inner)
	calls.Backend = wrapper
	return calls
}
