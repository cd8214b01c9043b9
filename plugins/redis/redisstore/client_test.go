package redisstore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// newServiceClient returns a client as a service would create it, with timeouts for a busy machine.
func newServiceClient(t *testing.T, o redis.Options) *redis.Client {
	o.DialTimeout = waitLimit
	o.ReadTimeout = time.Hour
	client := redis.NewClient(&o)
	t.Cleanup(func() { client.Close() })
	return client
}

// openOnClient returns a backend on client that is closed with the test.
func openOnClient(t *testing.T, client redis.UniversalClient, o options) *redisBackend {
	t.Helper()
	b := FromClient(client)(storekit.Env{Logger: discard()}).(*redisBackend)
	cfg, err := storekit.ReadConfig(b.Info().Options, options{"callTimeout": "1m"}.with(o))
	if err == nil {
		err = b.Configure(t.Context(), cfg)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close(bg) })
	return b
}

// pipelineHook is a hook that wraps only pipelines.
type pipelineHook func(ctx context.Context, cmds []redis.Cmder, next redis.ProcessPipelineHook) error

func (pipelineHook) DialHook(next redis.DialHook) redis.DialHook          { return next }
func (pipelineHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (h pipelineHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error { return h(ctx, cmds, next) }
}

// runOnce claims and finishes a run. The backend then keeps no connection, which a hook that is
// added later would miss.
func runOnce(t *testing.T, b *redisBackend, job string) {
	t.Helper()
	q := claimNow(job)
	mustFinish(t, b, finishOf(q, mustClaim(t, b, q, store.VerdictWon), store.OutcomeSuccess), true)
}

func requireClass(t *testing.T, err, class error, words ...string) {
	t.Helper()
	if !errors.Is(err, class) {
		t.Fatalf("error = %v; want %v", err, class)
	}
	wantWords(t, err.Error(), words)
}

func TestFromClientRefusesBadInput(t *testing.T) {
	// No case may connect.
	dial := func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("unexpected dial") }
	single := func(o redis.Options) redis.UniversalClient {
		o.Dialer = dial
		client := redis.NewClient(&o)
		t.Cleanup(func() { client.Close() })
		return client
	}
	cluster := func(o redis.ClusterOptions) redis.UniversalClient {
		o.Dialer = dial
		client := redis.NewClusterClient(&o)
		t.Cleanup(func() { client.Close() })
		return client
	}
	ring := redis.NewRing(&redis.RingOptions{Dialer: dial})
	defer ring.Close()
	good := single(redis.Options{})

	for _, c := range []struct {
		client redis.UniversalClient
		config options
		want   string
	}{
		{nil, nil, "the client is nil"},
		{(*redis.Client)(nil), nil, "the client is nil"},
		{ring, nil, "*redis.Ring"},
		{struct{ redis.UniversalClient }{good}, nil, "pass the underlying"},
		{single(redis.Options{ReadTimeout: -2}), nil, "is -2"},
		{single(redis.Options{WriteTimeout: -2}), nil, "is -2"},
		{cluster(redis.ClusterOptions{ReadTimeout: -2}), nil, "is -2"},
		{cluster(redis.ClusterOptions{ReadTimeout: -1}), nil, "set ContextTimeoutEnabled"},
		{cluster(redis.ClusterOptions{RouteRandomly: true}), nil, "from a replica"},
		{single(redis.Options{ReadTimeout: -1}), nil, "set ContextTimeoutEnabled"},
		{single(redis.Options{ReadTimeout: 100 * time.Millisecond}), options{"waitReplicas": 1}, "waitTimeout must be less"},
		{good, options{"url": "redis://redis.invalid"}, "remove url from"},
		{good, options{"addrs": []string{"redis.invalid:6379"}}, "remove addrs from"},
		{good, options{"db": 0}, "remove db from"},
		{good, options{"tls": true}, "remove tls from"},
		{good, options{"poolSize": 4}, "remove poolSize from"},
		{good, options{"dialTimeout": "2s"}, "remove dialTimeout from"},
	} {
		config := backendtest.WithNamespace(c.config)
		_, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: FromClient(c.client), Config: config, Logger: discard()})
		requireClass(t, err, store.ErrInvalid, c.want)
	}
}

// Every strategy works with the client's dialer, credentials, database and hooks, over RESP3, and
// the client is unchanged afterwards.
func TestFromClientUsesAndPreservesClient(t *testing.T) {
	server := startServer(t)
	if err := driver(t, server.url()).Do(bg, "acl", "setuser", "app", "on", ">token", "~*", "+@all").Err(); err != nil {
		t.Fatal(err)
	}

	client := newServiceClient(t, redis.Options{
		Addr: "redis.invalid:6379", DB: 3, PoolSize: 1, PipelinePoolSize: -1,
		Dialer: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, server.addr())
		},
		CredentialsProvider: func() (string, string) { return "app", "token" },
	})

	var traced atomic.Bool
	client.AddHook(pipelineHook(func(ctx context.Context, cmds []redis.Cmder, next redis.ProcessPipelineHook) error {
		if strings.Contains(cmds[0].String(), "job:report") {
			traced.Store(true)
		}
		return next(ctx, cmds)
	}))
	before := client.ClientInfo(bg).Val()

	for _, strategy := range strategies {
		plugin, err := storekit.Open(t.Context(), storekit.Plugin{
			InProcess: FromClient(client), Logger: discard(), CallTimeout: waitLimit,
			Config: options{"namespace": strategy, "strategy": strategy, "callTimeout": "1m"},
		})
		if err != nil {
			testerr.Fatal(t, err)
		}

		q := claimNow("report")
		mustFinish(t, plugin, finishOf(q, mustClaim(t, plugin, q, store.VerdictWon), store.OutcomeSuccess), true)
		if got := history(t, plugin, q.Job); len(got) != 1 {
			t.Errorf("%s: history = %+v; want one attempt", strategy, got)
		}

		if err := plugin.Close(); err != nil {
			testerr.Fatal(t, err)
		}
		if n, err := client.Exists(bg, newKeyspace(strategy).meta()).Result(); n != 1 {
			t.Fatalf("%s: EXISTS of the namespace after Close = %d, %v; want 1", strategy, n, err)
		}
	}

	if !traced.Load() {
		t.Error("the hook saw no command for the job")
	}

	after := client.ClientInfo(bg).Val()
	if after.ID != before.ID {
		t.Errorf("connection ID = %d, want it unchanged, %d", after.ID, before.ID)
	}
	if after.DB != 3 {
		t.Errorf("DB = %d, want 3", after.DB)
	}
	if after.User != "app" {
		t.Errorf("User = %q, want app", after.User)
	}
	if after.Resp != 3 {
		t.Errorf("Resp = %d, want 3", after.Resp)
	}
	if after.Name != before.Name {
		t.Errorf("Name = %q, want it unchanged, %q", after.Name, before.Name)
	}
	if after.Flags != before.Flags {
		t.Errorf("Flags = %v, want them unchanged, %v", after.Flags, before.Flags)
	}
}

// By default the driver resends a command whose reply is lost, and ignores context deadlines.
func TestFromClientLostReplyIsUnknown(t *testing.T) {
	server := startServer(t)
	proxy := newProxy(t, server.addr())
	b := openOnClient(t, newServiceClient(t, redis.Options{Addr: proxy.Addr()}), nil)
	mustClaim(t, b, claimNow("load the script"), store.VerdictWon)

	before := executions(t, server.url())
	proxy.setFault(closeConnection)
	_, err := b.Claim(t.Context(), claimNow("disconnected"))
	requireClass(t, err, store.ErrUnknown, "EOF")
	awaitExecutions(t, server.url(), before, 1)

	proxy.setFault(dropReplies)
	ctx, cancel := contextIn(t, 200*time.Millisecond)
	defer cancel()
	start := time.Now()
	if _, err = b.Claim(ctx, claimNow("unanswered")); err == nil || time.Since(start) >= b.settings.callTimeout {
		t.Errorf("Claim returned %v after %v; want an error before callTimeout", err, time.Since(start))
	}
}

func TestFromClientClassifiesErrorsOfHooks(t *testing.T) {
	server := startServer(t)
	for name, c := range map[string]struct {
		hook  pipelineHook
		class error
		want  string
	}{
		"rejects": {func(context.Context, []redis.Cmder, redis.ProcessPipelineHook) error {
			return errors.New("circuit open")
		}, store.ErrNotApplied, "circuit open"},
		"resends": {func(ctx context.Context, cmds []redis.Cmder, next redis.ProcessPipelineHook) error {
			_ = next(ctx, cmds)
			return next(ctx, cmds)
		}, store.ErrUnknown, "again"},
		"panics": {func(context.Context, []redis.Cmder, redis.ProcessPipelineHook) error {
			panic("bug in the hook")
		}, store.ErrNotApplied, "bug in the hook"},
		"fails after sending": {func(ctx context.Context, cmds []redis.Cmder, next redis.ProcessPipelineHook) error {
			_ = next(ctx, cmds)
			cmds[0].SetErr(redis.ErrPoolTimeout) // as after a retry that got no connection
			return redis.ErrPoolTimeout
		}, store.ErrUnknown, "pool timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			client := newServiceClient(t, redis.Options{Addr: server.addr()})
			b := openOnClient(t, client, nil)
			runOnce(t, b, "before "+name)

			client.AddHook(c.hook)
			_, err := b.Claim(t.Context(), claimNow(name))
			requireClass(t, err, c.class, c.want)
		})
	}
}

// A call that was reported as not applied must not be sent later by a hook that kept its commands.
func TestFromClientNeverSendsUnappliedCall(t *testing.T) {
	server := startServer(t)
	client := newServiceClient(t, redis.Options{Addr: server.addr()})
	b := openOnClient(t, client, nil)
	runOnce(t, b, "load the script")
	before := executions(t, server.url())

	var sendLate func() error
	client.AddHook(pipelineHook(func(_ context.Context, cmds []redis.Cmder, next redis.ProcessPipelineHook) error {
		sendLate = func() error { return next(bg, cmds) }
		return errors.New("queued for later")
	}))
	_, err := b.Claim(t.Context(), claimNow("queued"))
	requireClass(t, err, store.ErrNotApplied, "queued for later")

	if err := sendLate(); err == nil {
		t.Error("the client sent the commands after the call had returned; want an error")
	}
	awaitExecutions(t, server.url(), before, 0)
}

// A call that the client already has outlives its caller, so its outcome is unknown.
func TestFromClientAbandonedCallIsUnknown(t *testing.T) {
	server := startServer(t)
	client := newServiceClient(t, redis.Options{Addr: server.addr()})
	b := openOnClient(t, client, nil)
	runOnce(t, b, "load the script")
	before := executions(t, server.url())

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	resume := make(chan struct{})
	sent := make(chan struct{})
	client.AddHook(pipelineHook(func(_ context.Context, cmds []redis.Cmder, next redis.ProcessPipelineHook) error {
		defer close(sent)
		cancel()
		<-resume
		return next(bg, cmds)
	}))

	_, err := b.Claim(ctx, claimNow("abandoned"))
	close(resume)
	<-sent
	requireClass(t, err, store.ErrUnknown)
	awaitExecutions(t, server.url(), before, 1)
}

func TestFromClientHeartbeatWithExhaustedPool(t *testing.T) {
	server := startServer(t)
	for name, pipelinePoolSize := range map[string]int{"pipeline pool": 0, "one pool": -1} {
		t.Run(name, func(t *testing.T) {
			client := newServiceClient(t, redis.Options{
				Addr: server.addr(), PoolSize: 1, PipelinePoolSize: pipelinePoolSize, PoolTimeout: 50 * time.Millisecond,
			})
			b := openOnClient(t, client, nil)
			q := claimNow(name)
			q.Lease = time.Hour
			heartbeat := store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: mustClaim(t, b, q, store.VerdictWon).Token, Lease: q.Lease}

			// The service takes the only connection of the main pool.
			held := client.Conn()
			defer held.Close()
			if err := held.Ping(bg).Err(); err != nil {
				testerr.Fatal(t, err)
			}

			if pipelinePoolSize < 0 { // no pipeline pool can serve the heartbeat instead
				_, err := b.Heartbeat(t.Context(), heartbeat)
				requireClass(t, err, store.ErrNotApplied, "PoolSize")
				held.Close()
			}
			if a, err := b.Heartbeat(t.Context(), heartbeat); err != nil || !a.Renewed {
				t.Errorf("Heartbeat = %+v, %v; want the lease renewed", a, err)
			}
		})
	}
}

// The backend follows a redirect when the namespace's hash slot moves.
func TestFromClientOnCluster(t *testing.T) {
	c := startCluster(t)
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.nodes[0].addr()}, ReadTimeout: waitLimit})
	defer client.Close()

	var pipelines atomic.Int64
	client.OnNewNode(func(node *redis.Client) {
		node.AddHook(pipelineHook(func(ctx context.Context, cmds []redis.Cmder, next redis.ProcessPipelineHook) error {
			if cmds[0].Name() == "evalsha" {
				pipelines.Add(1)
			}
			return next(ctx, cmds)
		}))
	})

	b := openOnClient(t, client, nil)
	mustClaim(t, b, claimNow("before"), store.VerdictWon)
	if pipelines.Load() == 0 {
		t.Error("the nodes' hook saw no script")
	}

	slot, from := c.owner(t, b.keys.meta())
	to := (from + 1) % len(c.nodes)
	run := func(node int, args ...any) {
		t.Helper()
		if err := c.clients[node].Do(bg, args...).Err(); err != nil {
			t.Fatalf("command %v on node %d: %v", args, node, err)
		}
	}

	run(to, "cluster", "setslot", slot, "importing", c.ids[from])
	run(from, "cluster", "setslot", slot, "migrating", c.ids[to])
	for _, key := range c.clients[from].ClusterGetKeysInSlot(bg, int(slot), 100).Val() {
		run(from, "migrate", c.nodes[to].host(), c.nodes[to].port, key, 0, waitLimit.Milliseconds())
	}
	run(to, "cluster", "setslot", slot, "node", c.ids[to])
	run(from, "cluster", "setslot", slot, "node", c.ids[to])
	mustClaim(t, b, claimNow("after"), store.VerdictWon)
}

func TestFinishIsDroppedOnlyIfClientIsClosed(t *testing.T) {
	t.Parallel()
	o := fresh(t)
	client := newServiceClient(t, redis.Options{Addr: driver(t, o["url"].(string)).Options().Addr})
	b := openOnClient(t, client, options{"namespace": o["namespace"]})
	client.AddHook(pipelineHook(func(context.Context, []redis.Cmder, redis.ProcessPipelineHook) error {
		return redis.ErrClosed // like the client of a former Sentinel
	}))
	finish := finishOf(claimNow("job"), store.ClaimAnswer{Token: 1}, store.OutcomeSuccess)

	_, err := b.Finish(t.Context(), finish)
	requireClass(t, err, store.ErrNotApplied)

	client.Close()
	_, err = b.Finish(t.Context(), finish)
	requireClass(t, err, store.ErrInvalid, "close the pool after the plugin")
}

func TestFinishIsDroppedIfClusterClientIsClosed(t *testing.T) {
	c := startCluster(t)
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.nodes[0].addr()}, ReadTimeout: waitLimit})
	b := openOnClient(t, client, nil)

	client.Close()
	_, err := b.Finish(t.Context(), finishOf(claimNow("job"), store.ClaimAnswer{Token: 1}, store.OutcomeSuccess))
	requireClass(t, err, store.ErrInvalid, "close the pool after the plugin")
}

// Closing a client also closes the connection that the backend keeps, so no result is recorded.
func TestServiceCanCloseItsClientWhileRunsAreHeld(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 4} { // the only connection of a pool is not kept
		t.Run(fmt.Sprint("PoolSize=", size), func(t *testing.T) {
			t.Parallel()
			backendtest.ClosedPool(t, false, func(t *testing.T) func() backendtest.Service {
				o := fresh(t)
				return func() backendtest.Service {
					client := newServiceClient(t, redis.Options{Addr: driver(t, o["url"].(string)).Options().Addr, PoolSize: size})
					return backendtest.Service{
						Plugin: storekit.Plugin{InProcess: FromClient(client), Config: map[string]any{"namespace": o["namespace"]}},
						Ping:   func(ctx context.Context) error { return client.Ping(ctx).Err() },
						Close:  func() { client.Close() },
					}
				}
			})
		})
	}
}
