package redisstore

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/plugins/internal/connpool"
)

// A server that waits for its disk serves no client in that time, so a round trip takes seconds however
// little it holds, and a login takes longer than dialTimeout. If the calls took turns on the connection
// that is open, they would use up their timeouts in the queue. While the server is slow, the batch that
// gets a connection therefore sends all waiting batches in its pipeline.
//
// This does not help a large pipeline. The server reads 16 KiB of a connection between two syncs, which
// is a few dozen claims, so the pipeline times out if that many syncs take longer than callTimeout.

const (
	// slowRoundTrip is the duration from which a round trip shows a slow server.
	slowRoundTrip = time.Second
	// mergeLinger is how long a pipeline to a slow server waits for the calls that the last replies cause.
	mergeLinger = 100 * time.Millisecond
)

// merger holds the batches of all priorities that wait for a connection.
type merger struct {
	isSlow atomic.Bool // the last round trip was slow, but succeeded

	mu      sync.Mutex
	waiting []*batch
}

// mergeState is the part of a batch that belongs to the [merger].
type mergeState struct {
	priority    connpool.Priority
	stopWaiting func()        // ends the batch's own wait for a connection
	merged      chan struct{} // nil unless another batch sends this one; closed when the replies are set
}

func (m *merger) add(b *batch) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waiting = append(m.waiting, b)
}

// remove prevents b from being merged, and reports whether another batch has already taken it.
func (m *merger) remove(b *batch) (isMerged bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waiting = slices.DeleteFunc(m.waiting, func(other *batch) bool { return other == b })
	return b.merged != nil
}

// takeWaiting removes and returns the waiting batches, except those that must not be sent.
func (m *merger) takeWaiting() (taken []*batch) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.waiting = slices.DeleteFunc(m.waiting, func(b *batch) bool {
		if b.isPrimaryReplaced() {
			return false
		}
		b.merged = make(chan struct{})
		b.stopWaiting()
		taken = append(taken, b)
		return true
	})
	return taken
}

// run is [batch.run] for b and, if the server is slow, for the waiting batches.
func (m *merger) run(ctx context.Context, c connection, b *batch) error {
	var others []*batch
	if m.isSlow.Load() {
		time.Sleep(mergeLinger)
		others = m.takeWaiting()
	}

	start := time.Now()
	err := runMerged(ctx, c, b, others)
	m.isSlow.Store(err == nil && time.Since(start) >= slowRoundTrip)
	return err
}

// runMerged sends b and others in one pipeline. A WAIT covers all earlier writes of its connection, so the
// pipeline ends with only one, which is the shortest.
func runMerged(ctx context.Context, c connection, b *batch, others []*batch) error {
	if len(others) == 0 {
		return b.run(ctx, c)
	}

	parts := append([]*batch{b}, others...)

	// The server applies the start of a pipeline even if the rest times out, and leases depend on heartbeats.
	slices.SortStableFunc(parts, func(a, b *batch) int { return cmp.Compare(a.priority, b.priority) })

	var all batch
	for _, part := range parts {
		all.calls = append(all.calls, part.calls...)
		if wait := part.confirm; wait != nil && (all.confirm == nil || timeoutOf(wait) < timeoutOf(all.confirm)) {
			all.confirm = redis.NewIntCmd(ctx, wait.Args()...)
		}
	}
	err := all.run(ctx, c)

	for _, part := range parts {
		part.replies = all.replies[:len(part.calls)]
		all.replies = all.replies[len(part.calls):]
		copyWaitResult(part.confirm, all.confirm)
	}
	for _, other := range others {
		close(other.merged)
	}
	return err
}
