package redisstore

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// Short names for the shared helpers that most tests call.
var (
	claimOf    = backendtest.ClaimOf
	mustClaim  = backendtest.MustClaim
	mustFinish = backendtest.MustFinish
	history    = backendtest.History
	wantWords  = backendtest.WantWords
)

const noon = backendtest.Noon

// options are a backend's options for a server.
type options map[string]any

// with returns a copy with more options.
func (o options) with(more options) options {
	c := options{}
	for _, from := range []options{o, more} {
		maps.Copy(c, from)
	}
	return c
}

// fresh returns options for the shared server and a new namespace, whose keys are removed when the
// test ends.
func fresh(t testing.TB) options {
	t.Helper()
	return freshOn(t, sharedURL(t))
}

func freshOn(t testing.TB, url string) options {
	t.Helper()
	ns := "test-" + store.NewClaimID().String()[:12]
	client := driver(t, url)
	t.Cleanup(func() {
		ctx := context.Background()
		keys := client.Scan(ctx, 0, string(newKeyspace(ns))+"*", 1000).Iterator()
		for key := range keys.Vals(ctx) {
			client.Del(ctx, key)
		}
	})
	return options{"url": url, "namespace": ns, "callTimeout": "20s"} // the machine may be busy
}

// driver returns a plain client that bypasses the backend.
func driver(t testing.TB, url string) *redis.Client {
	t.Helper()
	opt, err := redis.ParseURL(url)
	if err != nil {
		t.Fatal("the server's URL can't be parsed")
	}

	opt.Protocol = 2 // answers are lists
	c := redis.NewClient(opt)
	t.Cleanup(func() { c.Close() })
	return c
}

// configure configures a backend as the SDK does, after applying the functions in change.
func configure(t testing.TB, o options, change ...func(*redisBackend)) (*redisBackend, *testlog.Buffer, error) {
	t.Helper()
	cfg, err := storekit.ReadConfig(Info().Options, o)
	if err != nil {
		t.Fatal(err)
	}

	l := &testlog.Buffer{}
	b := newBackend(storekit.Env{Logger: slog.New(slog.NewTextHandler(l, nil))})
	for _, f := range change {
		f(b)
	}
	return b, l, b.Configure(t.Context(), cfg)
}

// open opens a backend that is closed with the test.
func open(t testing.TB, o options, change ...func(*redisBackend)) *redisBackend {
	t.Helper()
	b, _, err := configure(t, o, change...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(context.Background()); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return b
}

// clock is a fake store clock. The scripts read it from a key in the namespace's hash slot instead
// of calling TIME.
type clock struct {
	t      testing.TB
	client *redis.Client
	key    string
	now    int64
}

func newClock(t testing.TB, o options, now int64) *clock {
	c := &clock{t: t, client: driver(t, o["url"].(string)), key: string(newKeyspace(o["namespace"].(string))) + "test-clock"}
	c.set(now)
	return c
}

func (c *clock) set(now int64) {
	c.t.Helper()
	if err := c.client.Set(context.Background(), c.key, now, 0).Err(); err != nil {
		testerr.Fatal(c.t, err)
	}
	c.now = now
}

func (c *clock) add(d time.Duration) {
	c.t.Helper()
	c.set(c.now + rules.MS(d))
}

// use makes a backend's scripts read the clock.
func (c *clock) use(b *redisBackend) {
	b.clock = "local now = tonumber(redis.call('GET', '" + c.key + "'))\n"
	b.time = []any{"eval", "local now = redis.call('GET', KEYS[1]) return {string.sub(now, 1, -4), string.sub(now, -3) .. '000'}", 1, c.key}
}

// claimNow is a claim that wins on a fresh store, whatever its clock shows.
func claimNow(job string) store.ClaimRequest {
	q := claimOf(job, time.Now().UnixMilli()/1000*1000)
	q.MaxLate = time.Hour
	q.MaxEarly = time.Hour
	return q
}

func finishOf(q store.ClaimRequest, a store.ClaimAnswer, o store.Outcome) store.FinishRequest {
	return store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: a.Token, Outcome: o, ID: q.ID}
}

// requireStrategy skips the test if the server set by envURL does not support the strategy. The
// default server supports all strategies.
func requireStrategy(t testing.TB, strategy string) {
	t.Helper()
	if strategy != strategyIDMP {
		return
	}

	text, err := driver(t, sharedURL(t)).Info(t.Context(), "server").Result()
	if err != nil {
		testerr.Fatal(t, err)
	}
	s := server{info: parseInfo(text)}
	if old, _ := backend.Older(s.info["redis_version"], minVersionIDMP); s.valkey() || old {
		t.Skipf("the tests' server is %s; %s needs Redis %v: leave out %s", s.product(), strategy, minVersionIDMP, envURL)
	}
}

// startPlugin starts this test binary as the plugin's process.
func startPlugin(ctx context.Context, o options) (*storekit.Client, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return storekit.Open(ctx, storekit.Plugin{
		Name: "redis", Path: self, Config: backendtest.WithNamespace(o), Env: []string{envActAs + "=plugin"}, Logger: discard(),
	})
}

// openPlugin starts a plugin that is closed with the test.
func openPlugin(t testing.TB, o options) *storekit.Client {
	t.Helper()
	c, err := startPlugin(t.Context(), o)
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func discard() *slog.Logger { return slog.New(slog.DiscardHandler) }

// contextIn returns a context that expires after d.
func contextIn(t testing.TB, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(t.Context(), d)
}

func splitAddr(t testing.TB, addr string) (host, port string) {
	t.Helper()
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	return host, port
}

// waitLimit is a timeout that is generous enough for a loaded machine.
const waitLimit = time.Minute

// awaitCluster waits until a node finds its Cluster complete.
func awaitCluster(t testing.TB, p *proc) {
	t.Helper()
	c := driver(t, p.url())
	await.Until(t, "the Cluster is complete", func() bool {
		info, err := c.ClusterInfo(t.Context()).Result()
		return err == nil && strings.Contains(info, "cluster_state:ok")
	})
}

// bg is the context for background work.
var bg = context.Background()
