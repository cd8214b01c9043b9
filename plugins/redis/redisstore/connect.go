package redisstore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/connreserve"
)

// disableDriverLog keeps the driver from logging dial errors that it also returns. The driver's
// logger is global. Call this from Configure, which runs in the plugin's process, and not from
// [New], which may run in the service's process (see [storekit.Embed]).
var disableDriverLog = sync.OnceFunc(logging.Disable)

// pool is a set of connections to the primary that holds the namespace. It never resends a command
// that may have been executed.
type pool struct {
	single    *redis.Client        // client for a standalone server or a Sentinel-managed primary
	cluster   *redis.ClusterClient // set instead of single for a Cluster
	key       string               // any key of the namespace
	semaphore chan struct{}        // semaphore with one token per connection
	limit     connreserve.Limit    // nil if calls may use every connection
	explain   func(error) error    // adds the ACL SETUSER command to a permission error

	borrowed    bool          // the client belongs to the service; see FromClient
	callTimeout time.Duration // set only if borrowed
}

func newPool(s *settings, dialer *dialer, key string) *pool {
	p := &pool{key: key, semaphore: make(chan struct{}, s.poolSize), explain: s.addACLHint}
	t := &s.target
	all := redis.UniversalOptions{
		Addrs: t.addrs, MasterName: t.sentinelMaster,
		Dialer: dialer.dial, DialTimeout: s.dialTimeout, DialerRetries: 1, // the dialer also sends AUTH and SELECT
		Protocol: 2, DisableIdentity: true, // RESP2 avoids a check for push messages on every batch
		MaxRetries:  -1, // a retried claim could find its own slot taken
		ReadTimeout: s.callTimeout, WriteTimeout: s.callTimeout, ContextTimeoutEnabled: true,
		ReadBufferSize: 8 << 10, WriteBufferSize: 16 << 10, // the default is 32 KiB each
		PoolSize: s.poolSize, PoolTimeout: s.callTimeout, // never reached, because acquire limits concurrency
		PipelinePoolSize:         -1, // no separate pool, because almost all traffic is pipelined
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	}
	switch {
	case t.cluster:
		o := all.Cluster()
		o.DisableRoutingPolicies, o.ClusterStateReloadInterval, o.OnConnect = true, 10*time.Second, requireClusterNode
		p.cluster = redis.NewClusterClient(o)
	case t.sentinelMaster != "":
		p.single = redis.NewFailoverClient(all.Failover())
		p.single.AddHook(dialHook{}) // the driver queries the Sentinels inside this dial
	default:
		p.single = redis.NewClient(all.Simple())
	}
	return p
}

// requireClusterNode rejects a server that is not a Cluster node. The address of a removed node may
// have been reassigned to an unrelated server, which would grant every claim.
func requireClusterNode(ctx context.Context, conn *redis.Conn) error {
	if err := conn.Do(ctx, "cluster", "slots").Err(); err != nil { // the driver needs this command too, so the user is permitted to run it
		// Wrap twice, because the driver unwraps the error once. Convert the reply, because the
		// driver would treat a redis.Error as the reply to the pending command.
		return &dialError{&dialError{handshakeError(err.Error())}}
	}
	return nil
}

// dialHook marks the context of each dial to a Sentinel-managed primary with dataServerKey, and
// wraps its errors in [dialError].
type dialHook struct{}

func (dialHook) DialHook(next redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := next(context.WithValue(ctx, dataServerKey{}, true), network, addr)
		if err != nil {
			return nil, &dialError{err}
		}
		return conn, nil
	}
}

func (dialHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (dialHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// acquire waits for a free connection and returns the client to use. On success the caller must
// call release. Errors match [store.ErrNotApplied].
func (p *pool) acquire(ctx context.Context) (*redis.Client, error) {
	if ctx.Err() != nil {
		return nil, errs.NotApplied("begin", context.Cause(ctx))
	}
	if !p.limit.Acquire(ctx) {
		return nil, p.busyError(ctx, cap(p.limit))
	}
	select {
	case p.semaphore <- struct{}{}:
	case <-ctx.Done():
		p.limit.Release()
		return nil, p.busyError(ctx, cap(p.semaphore))
	}
	if p.single != nil {
		return p.single, nil
	}
	node, err := p.cluster.MasterForKey(ctx, p.key)
	if err != nil {
		p.release()
		return nil, errs.NotApplied("look up the primary of the namespace", err)
	}
	return node, nil
}

func (p *pool) release() {
	<-p.semaphore
	p.limit.Release()
}

// busyError returns the error of a call that waited in vain for one of n connections.
func (p *pool) busyError(ctx context.Context, n int) error {
	if p.borrowed {
		return fmt.Errorf("%w: redis: the call was not sent because %d earlier calls were still waiting: %w; check the server and the client's pool", store.ErrNotApplied, n, context.Cause(ctx))
	}
	return fmt.Errorf("%w: redis: the call was not sent because all %d connections were busy: %w; raise poolSize, unless the server itself is slow", store.ErrNotApplied, n, context.Cause(ctx))
}

func (p *pool) close() error {
	if p.borrowed {
		return nil
	}
	if p.cluster != nil {
		return p.cluster.Close()
	}
	return p.single.Close()
}

// pools holds two separate pools so that heartbeats and finishes never wait behind claims.
type pools struct {
	claims  *pool   // claims, and the calls that are not listed below
	polls   *pool   // unfinished runs; shares the connections of claims, and may use the reserved one
	updates *pool   // heartbeats, finishes, pauses and small control reads
	dialer  *dialer // nil with the service's client
}

func newPools(s *settings, key string) pools {
	d := &dialer{target: &s.target, timeout: s.dialTimeout}
	return assignPools(newPool(s, d, key), newPool(s, d, key), d)
}

// assignPools divides the calls between two pools, and reserves a connection of shared for polls.
func assignPools(shared, updates *pool, d *dialer) pools {
	claims := *shared
	claims.limit = connreserve.NewLimit(cap(shared.semaphore))
	return pools{claims: &claims, polls: shared, updates: updates, dialer: d}
}

// discoverCluster loads the Cluster topology from the first configured node that responds. The
// driver would try the nodes sequentially, and two unresponsive nodes would use up the startup
// timeout.
func (p pools) discoverCluster(ctx context.Context) error {
	if p.claims.cluster == nil || p.claims.borrowed {
		return nil
	}
	done, err := p.dialer.preferFirstResponder(ctx)
	if err != nil {
		return err
	}
	defer done()
	for _, pool := range []*pool{p.claims, p.updates} {
		if _, err := pool.cluster.MasterForKey(ctx, pool.key); err != nil {
			return err
		}
	}
	return nil
}

func (p pools) close() error { return errors.Join(p.claims.close(), p.updates.close()) }
