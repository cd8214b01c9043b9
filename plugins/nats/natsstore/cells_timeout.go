package natsstore

import (
	"context"
	"time"

	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// maxQueuedTimeouts limits the wait for a busy server, in multiples of callTimeout, because a server
// drops requests when its queue overflows.
const maxQueuedTimeouts = 5

// withTimeout limits one round trip to callTimeout, unless the request waits in the queue of a
// standalone server. After a timeout, the context's cause is [context.DeadlineExceeded].
//
// With sync_interval: always, such a server syncs one write at a time, and reads wait for the syncs too.
// It executes a request even after the caller has given up, so repeating the request only lengthens the
// queue. The timeout therefore counts from the server's latest reply to any request. A silent connection
// still fails after callTimeout.
//
// In a cluster or behind a leaf node, other replies prove nothing, because an election or a broken route
// drops some requests and leaves the connection open.
func (c *cells) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	sent := time.Now()

	watcher := time.AfterFunc(c.callTimeout/2, func() {
		c.awaitTimeout(ctx, sent)
		cancel(context.DeadlineExceeded)
	})
	return ctx, func() {
		watcher.Stop()
		cancel(nil)
	}
}

// awaitTimeout returns when ctx is done, or when a request that was sent at the given time has timed out.
func (c *cells) awaitTimeout(ctx context.Context, sent time.Time) {
	for {
		left := c.callTimeout - time.Since(sent)

		if c.standalone.Load() {
			silence := c.link.silence()
			if silence >= c.callTimeout/4 {
				c.probeServer()
			}
			left = max(left, c.callTimeout-silence)
			left = min(left, maxQueuedTimeouts*c.callTimeout-time.Since(sent))
		}

		if left <= 0 || wait.For(ctx, min(left, c.callTimeout/4)) != nil {
			return
		}
	}
}

// probeServer requests the stream's info in the background, unless a probe is in flight. The server
// replies ahead of the queued writes, which may all belong to other instances.
func (c *cells) probeServer() {
	if c.isProbing.Swap(true) {
		return
	}

	go func() {
		defer c.isProbing.Store(false)

		ctx, cancel := context.WithTimeout(c.link.life, c.callTimeout)
		defer cancel()
		_, _ = c.streamInfo(ctx, c.stream, nil)
	}()
}
