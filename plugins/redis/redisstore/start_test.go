package redisstore

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// A failing start must return its error within this time.
const startBound = 5 * time.Second

const testSecret = "hunter2secret"

// mustRefuse fails the test unless Configure promptly returns an error of the given class that
// contains the words. Neither the error nor the log may contain a secret.
func mustRefuse(t *testing.T, o options, class error, words ...string) {
	t.Helper()
	begin := time.Now()
	_, l, err := configure(t, o)
	if took := time.Since(begin); took > startBound {
		inconclusive.Errorf(t, "%v: it took %v; want at most %v", o, took, startBound)
	}

	if !errors.Is(err, class) {
		t.Fatalf("start: %v; want class %v", err, class)
	}
	wantWords(t, err.Error(), words, testSecret)
	wantWords(t, l.String(), nil, testSecret)
}

func TestNoServer(t *testing.T) {
	unusedAddr := port.RefusingAddr(t)
	mustRefuse(t, options{"addrs": unusedAddr}, store.ErrNotApplied, unusedAddr, "nothing listens")
	mustRefuse(t, options{"url": "redis://u:" + testSecret + "@" + unusedAddr}, store.ErrNotApplied, unusedAddr, "nothing listens")
	mustRefuse(t, options{"addrs": unusedAddr, "cluster": true}, store.ErrNotApplied, unusedAddr, "nothing listens")
	mustRefuse(t, options{"addrs": unusedAddr, "sentinelMaster": "m", "sentinelPassword": testSecret}, store.ErrNotApplied, unusedAddr, `"m"`)
	mustRefuse(t, options{"addrs": "no..such.host"}, store.ErrNotApplied, "no..such.host", "resolver") // an empty label fails without a DNS query
}

// A server at its connection limit sends an error and closes the connection. The backend must
// report that error, although the driver alone would see only EOF, and StartWithoutStore must wait.
func TestServerWithoutConnections(t *testing.T) {
	p := startServer(t, "--maxclients", "1")
	only := driver(t, p.url()) // uses the only available connection
	if err := only.Ping(t.Context()).Err(); err != nil {
		testerr.Fatal(t, err)
	}
	mustRefuse(t, options{"addrs": p.addr()}, store.ErrUnavailable, "maxclients")

	var plugins []*storekit.Client
	for _, spec := range []storekit.Plugin{
		{InProcess: New, Config: options{"addrs": p.addr()}},
		{InProcess: FromClient(newServiceClient(t, redis.Options{Addr: p.addr()}))},
		{InProcess: FromClient(newServiceClient(t, redis.Options{Addr: p.addr(), DB: 1}))}, // the driver sends SELECT
	} {
		spec.Namespace = "default"
		spec.StartWithoutStore = true
		spec.Logger = discard()
		plugin, err := storekit.Open(t.Context(), spec)
		if err != nil {
			testerr.Fatal(t, err)
		}
		defer plugin.Close()
		plugins = append(plugins, plugin)
	}

	if err := only.ConfigSet(t.Context(), "maxclients", "100").Err(); err != nil {
		testerr.Fatal(t, err)
	}
	for _, plugin := range plugins {
		await.Answer(t, plugin.Claim, claimNow("a"))
	}
}

func TestPasswords(t *testing.T) {
	p := startServer(t, "--requirepass", testSecret, "--user", "u", "on", ">"+testSecret, "~*", "+@all")
	mustRefuse(t, options{"addrs": p.addr()}, store.ErrNotApplied, "NOAUTH", "option password")
	mustRefuse(t, options{"addrs": p.addr(), "password": testSecret + "x"}, store.ErrNotApplied, "WRONGPASS", "password")
	mustRefuse(t, options{"addrs": p.addr(), "username": "nobody", "password": testSecret}, store.ErrNotApplied, "WRONGPASS", "username")
	mustRefuse(t, options{"url": "redis://:" + testSecret + "x@" + p.addr()}, store.ErrNotApplied, "WRONGPASS")

	open(t, options{"addrs": p.addr(), "password": testSecret})
	open(t, options{"addrs": p.addr(), "username": "u", "password": testSecret})
	open(t, options{"url": "redis://u:" + testSecret + "@" + p.addr()})

	none := startServer(t)
	mustRefuse(t, options{"addrs": none.addr(), "db": 16}, store.ErrNotApplied, "DB index", "option db")
	open(t, options{"addrs": none.addr(), "db": 15})
}

func TestUnsafeServers(t *testing.T) {
	p := startServer(t)
	c := driver(t, p.url())
	ctx := t.Context()
	set := func(name, value string) {
		if err := c.ConfigSet(ctx, name, value).Err(); err != nil {
			testerr.Fatal(t, err)
		}
	}

	set("maxmemory-policy", "allkeys-lru")
	mustRefuse(t, options{"url": p.url()}, store.ErrNotApplied, "allkeys-lru", "volatile-lru")
	set("maxmemory-policy", "volatile-lru")
	open(t, options{"url": p.url()})
	set("maxmemory-policy", "noeviction")

	primary := startServer(t)
	if err := c.ReplicaOf(ctx, primary.host(), fmt.Sprint(primary.port)).Err(); err != nil {
		testerr.Fatal(t, err)
	}
	mustRefuse(t, options{"url": p.url()}, store.ErrNotApplied, "replica of "+primary.addr(), "sentinelMaster")
	mustRefuse(t, options{"url": p.url(), "cluster": true}, store.ErrNotApplied, "not in cluster mode")

	node := startServer(t, "--cluster-enabled", "yes")
	mustRefuse(t, options{"url": node.url()}, store.ErrNotApplied, "option cluster")
	mustRefuse(t, options{"url": node.url(), "cluster": true}, store.ErrUnavailable, "slot") // the node serves no hash slot
}

// An instance is rejected if its strategy or memory window differs from the namespace's.
func TestInstancesAgree(t *testing.T) {
	o := fresh(t)
	open(t, o)
	open(t, o)
	mustRefuse(t, o.with(options{"strategy": "script"}), store.ErrNotApplied, `"lease"`, `"script"`, "namespace")

	o = fresh(t).with(options{"strategy": "script"})
	open(t, o)
	mustRefuse(t, o.with(options{"window": "1m"}), store.ErrNotApplied, "5m0s and 1000", "1m0s and 1000", "memory")
	mustRefuse(t, o.with(options{"historySize": 5}), store.ErrNotApplied, "5 runs")
	open(t, o.with(options{"maxSize": 5})) // an option of another strategy is ignored

	// The command in the error message must fix the problem.
	longer := o.with(options{"window": "6m"})
	_, _, err := configure(t, longer)
	if err == nil {
		t.Fatal("Configure accepted a different memory window")
	}
	match := regexp.MustCompile(`HSET '([^']*)' (\S+) '([^']*)'`).FindStringSubmatch(err.Error())
	if match == nil {
		t.Fatalf("%v; want the error to include the command to run", err)
	}

	if err := driver(t, o["url"].(string)).HSet(t.Context(), match[1], match[2], match[3]).Err(); err != nil {
		testerr.Fatal(t, err)
	}
	open(t, longer)
}

func TestSetUpRecordsSettings(t *testing.T) {
	o := fresh(t)
	b := open(t, o)
	got, err := driver(t, o["url"].(string)).HGetAll(t.Context(), b.keys.meta()).Result()
	if want := map[string]string{"format": "1", "strategy": "lease", "memory": "for ever"}; err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the namespace records %v, %v; want %v", got, err, want)
	}
}

// No message contains a secret, including those that pass through the plugin host.
func TestSecretsThroughTheHost(t *testing.T) {
	p := startServer(t, "--requirepass", testSecret)
	for _, o := range []options{
		{"url": "redis://:" + testSecret + "x@" + p.addr()},
		{"addrs": p.addr(), "password": testSecret + "x"},
		{"url": "redis://:" + testSecret + "/x@" + p.addr()},
	} {
		_, err := startPlugin(t.Context(), o)
		if err == nil {
			t.Fatal("the plugin started with a wrong password")
		}
		wantWords(t, err.Error(), nil, testSecret)
	}
}

func TestDescribe(t *testing.T) {
	o := fresh(t)
	b := open(t, o)
	d, err := b.Describe(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}

	if d.Kind != store.KindLease {
		t.Errorf("Kind = %v, want lease", d.Kind)
	}
	if d.Strategy != strategyLease {
		t.Errorf("Strategy = %q, want %q", d.Strategy, strategyLease)
	}
	if !d.Memory.Forever {
		t.Errorf("Memory = %+v, want forever", d.Memory)
	}
	if d.Clock != store.ClockStore {
		t.Errorf("Clock = %v, want the store's", d.Clock)
	}
	if !d.Fenced {
		t.Error("Fenced = false, want true")
	}
	if !d.History {
		t.Error("History = false, want true")
	}
	if d.Format != storeFormat {
		t.Errorf("Format = %d, want %d", d.Format, storeFormat)
	}

	if !strings.HasPrefix(d.Product, "Redis ") && !strings.HasPrefix(d.Product, "Valkey ") {
		t.Errorf("the product is %q", d.Product)
	}
	for _, name := range []string{"server", "namespace", "role", "maxmemory_policy", "appendonly"} {
		if !slices.ContainsFunc(d.Settings, func(s store.Setting) bool { return s.Name == name && s.Value != "" }) {
			t.Errorf("setting %s is not among %v", name, d.Settings)
		}
	}
}

// Configure times out if the server is frozen.
func TestStoppedServer(t *testing.T) {
	p := startServer(t)
	p.pause(t)
	defer p.resume(t)
	mustRefuse(t, options{"url": p.url(), "callTimeout": "300ms"}, store.ErrNotApplied, p.addr(), "no answer in time")
}

// Configure also honors the caller's deadline.
func TestStartIsCancelled(t *testing.T) {
	p := startServer(t)
	p.pause(t)
	defer p.resume(t)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	set, err := readOptions(t, options{"url": p.url(), "callTimeout": "1m"})
	if err != nil {
		t.Fatal(err)
	}

	begin := time.Now()
	err = newBackend(storekit.Env{Logger: discard()}).start(ctx, set)
	if took := time.Since(begin); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("after %v: %v; want it to return after 100ms", took, err)
	} else if took > 10*time.Second {
		inconclusive.Errorf(t, "after %v: %v; want it given up after 100ms", took, err)
	}
}

// The driver's settings must match what this package relies on.
func TestDriverSettings(t *testing.T) {
	b := open(t, fresh(t))
	client, _ := newClient(&b.settings, b.settings.newDialer())
	defer client.Close()

	opt := client.Options()
	if opt.MaxRetries != 0 {
		t.Errorf("MaxRetries = %d, want 0", opt.MaxRetries)
	}
	if opt.Protocol != 2 {
		t.Errorf("Protocol = %d, want 2", opt.Protocol)
	}
	if !opt.ContextTimeoutEnabled {
		t.Error("ContextTimeoutEnabled = false, want true")
	}
	if opt.MaxIdleConns != 1 {
		t.Errorf("MaxIdleConns = %d, want 1", opt.MaxIdleConns)
	}
	if opt.ReadBufferSize != 8<<10 || opt.WriteBufferSize != 16<<10 {
		t.Errorf("a connection has %d bytes to read and %d to write; want 8 and 16 KiB", opt.ReadBufferSize, opt.WriteBufferSize)
	}

	if !(noRetryCmd{}).NoRetry() || !(noRetryIntCmd{}).NoRetry() {
		t.Error("commands may be sent twice")
	}
	var _ redis.Cmder = noRetryCmd{}
}
