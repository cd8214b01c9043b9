package redisstore

import (
	"context"
	"time"
)

// topologyCheckInterval is how long a call waits for its reply before each reload of the Cluster's topology.
const topologyCheckInterval = time.Second

// interruptOnFailover ends the call to the node of to if the Cluster replaces that primary before stop
// is called. A call to a frozen or unreachable primary would otherwise take the whole callTimeout, and
// the instance's next calls would wait for it. A call to a primary that is only slow continues.
func (c *ownConn) interruptOnFailover(ctx context.Context, to route) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(topologyCheckInterval, func() {
		if c.awaitOtherPrimary(ctx, to) {
			_ = to.node.Close() // the driver has no other way to end a read; see isBroken
		}
	})

	return func() {
		timer.Stop()
		cancel()
	}
}

// awaitOtherPrimary returns true once the namespace is not on the node of to, or false when ctx is done.
func (c *ownConn) awaitOtherPrimary(ctx context.Context, to route) bool {
	for {
		c.cluster.ReloadState(ctx) // asynchronous
		select {
		case <-time.After(topologyCheckInterval):
		case <-ctx.Done():
			return false
		}

		primary, err := c.cluster.MasterForKey(ctx, c.key)
		if err == nil && primary != to.node {
			return true
		}
	}
}
