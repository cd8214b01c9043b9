// Package connreserve keeps one connection of a backend's pool available for polls: the recalls of
// unfinished runs and the reads of the namespace's control record. In a burst, claims and reads of
// many jobs would otherwise occupy every connection.
package connreserve

import "context"

// minPoolSize is the size of the smallest pool in which a connection is reserved. It leaves a
// connection for each of the three claim calls that a host can have in flight.
const minPoolSize = 4

// Limit bounds the concurrent calls that may not use the reserved connection. A nil Limit admits
// every call.
type Limit chan struct{}

// NewLimit returns the Limit for a pool of the given size, or nil if the pool is too small to
// reserve a connection.
func NewLimit(poolSize int) Limit {
	if poolSize < minPoolSize {
		return nil
	}
	return make(Limit, poolSize-1)
}

// Acquire waits until a call may take a connection, and returns false if ctx is done first. If it
// returns true, the caller must call Release after returning the connection.
func (l Limit) Acquire(ctx context.Context) bool {
	if l == nil {
		return true
	}
	select {
	case l <- struct{}{}:
		return true
	default: // so that a done ctx is not mistaken for a full pool
	}
	select {
	case l <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// Release ends a call that Acquire admitted.
func (l Limit) Release() {
	if l != nil {
		<-l
	}
}
