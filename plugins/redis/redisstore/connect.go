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
)

// quiet keeps the driver from logging every failed dial beside returning it. The
// driver has one logger for the whole process. That is the plugin's own when it is
// configured, but may be a service's when [New] is called (see [storekit.Embed]).
var quiet = sync.OnceFunc(logging.Disable)

// pool is a number of connections to the primary that holds the namespace. It
// never sends anything twice by itself.
type pool struct {
	single  *redis.Client        // a server, or the primary that Sentinels name
	cluster *redis.ClusterClient // or this
	key     string               // any key of the namespace
	turns   chan struct{}        // as many as connections
	explain func(error) error    // adds what only the settings tell
}

func newPool(s *settings, dialer *dialer, key string) *pool {
	p := &pool{key: key, turns: make(chan struct{}, s.poolSize), explain: s.explainRight}
	t := &s.target
	all := redis.UniversalOptions{
		Addrs: t.addrs, MasterName: t.sentinelMaster,
		Dialer: dialer.dial, DialTimeout: s.dialTimeout, DialerRetries: 1, // it logs in and chooses the database
		Protocol: 2, DisableIdentity: true, // RESP2 spares every batch a look for push messages
		MaxRetries:  -1, // the second try of a claim would say "taken"
		ReadTimeout: s.callTimeout, WriteTimeout: s.callTimeout, ContextTimeoutEnabled: true,
		ReadBufferSize: 8 << 10, WriteBufferSize: 16 << 10, // the driver would take 32 KiB for each
		PoolSize: s.poolSize, PoolTimeout: s.callTimeout, // never waited for: see acquire
		PipelinePoolSize:         -1, // pipelines share it, since there is nothing else
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	}
	switch {
	case t.cluster:
		o := all.Cluster()
		o.DisableRoutingPolicies, o.ClusterStateReloadInterval, o.OnConnect = true, 10*time.Second, isNode
		p.cluster = redis.NewClusterClient(o)
	case t.sentinelMaster != "":
		p.single = redis.NewFailoverClient(all.Failover())
		p.single.AddHook(dialHook{}) // the Sentinels are asked within a dial
	default:
		p.single = redis.NewClient(all.Simple())
	}
	return p
}

// isNode refuses a server that is no node of a Cluster: the address of one that is gone may
// have gone to somebody else, who would take every claim.
func isNode(ctx context.Context, conn *redis.Conn) error {
	if err := conn.Do(ctx, "cluster", "slots").Err(); err != nil { // the question that the client asks, so every user may
		// The driver takes one layer off, and an error reply for the answer to a call.
		return &dialError{&dialError{refusedLogin(err.Error())}}
	}
	return nil
}

// dialHook marks every dial to the primary that Sentinels name, and its errors.
type dialHook struct{}

func (dialHook) DialHook(next redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := next(context.WithValue(ctx, toServer{}, true), network, addr)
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

// acquire waits for a free connection, and returns the client to use it with.
// The caller gives it back by release. An error is [store.ErrNotApplied].
func (p *pool) acquire(ctx context.Context) (*redis.Client, error) {
	if ctx.Err() != nil {
		return nil, errs.NotApplied("begin", context.Cause(ctx))
	}
	select {
	case p.turns <- struct{}{}:
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: redis: given up before it was sent, all %d connections were busy: %w; a larger poolSize helps if the server is not what is slow", store.ErrNotApplied, cap(p.turns), context.Cause(ctx))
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

func (p *pool) release() { <-p.turns }

func (p *pool) close() error {
	if p.cluster != nil {
		return p.cluster.Close()
	}
	return p.single.Close()
}

// pools are two, so that heartbeats and finishes never wait behind claims.
type pools struct {
	claims *pool // and recalls
	duties *pool // heartbeats and finishes
	dialer *dialer
}

func newPools(s *settings, key string) pools {
	d := &dialer{target: &s.target, timeout: s.dialTimeout}
	return pools{claims: newPool(s, d, key), duties: newPool(s, d, key), dialer: d}
}

// explore learns which nodes a Cluster has, from the first that answers. The driver
// would ask one after the other, and two that are silent take all the time of a start.
func (p pools) explore(ctx context.Context) error {
	if p.claims.cluster == nil {
		return nil
	}
	done, err := p.dialer.prefer(ctx)
	if err != nil {
		return err
	}
	defer done()
	for _, pool := range []*pool{p.claims, p.duties} {
		if _, err := pool.cluster.MasterForKey(ctx, pool.key); err != nil {
			return err
		}
	}
	return nil
}

func (p pools) close() error { return errors.Join(p.claims.close(), p.duties.close()) }
