package redisstore

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// testCluster is three nodes that share the hash slots.
type testCluster struct {
	nodes   []*proc
	clients []*redis.Client
	ids     []string
}

// startCluster starts a Cluster. args are passed to each node.
func startCluster(t testing.TB, args ...string) *testCluster {
	t.Helper()
	c := &testCluster{}
	ctx := t.Context()
	for i := range 3 {
		p := startServer(t, append([]string{"--cluster-enabled", "yes", "--cluster-node-timeout", "15000"}, args...)...)
		d := driver(t, p.url())
		low, high := i*16384/3, (i+1)*16384/3-1
		if err := d.ClusterAddSlotsRange(ctx, low, high).Err(); err != nil {
			testerr.Fatal(t, err)
		}
		id, err := d.ClusterMyID(ctx).Result()
		if err != nil {
			testerr.Fatal(t, err)
		}

		c.nodes = append(c.nodes, p)
		c.clients = append(c.clients, d)
		c.ids = append(c.ids, id)
	}

	for _, d := range c.clients[1:] {
		if err := d.ClusterMeet(ctx, c.nodes[0].host(), fmt.Sprint(c.nodes[0].port)).Err(); err != nil {
			testerr.Fatal(t, err)
		}
	}
	for _, p := range c.nodes {
		awaitCluster(t, p)
	}
	return c
}

func (c *testCluster) options(namespace string) options {
	return options{"addrs": []string{c.nodes[0].addr(), c.nodes[2].addr()}, "cluster": true, "namespace": namespace}
}

// owner returns the slot of a key, and which node serves it.
func (c *testCluster) owner(t testing.TB, key string) (slot int64, node int) {
	t.Helper()
	slot, err := c.clients[0].ClusterKeySlot(t.Context(), key).Result()
	if err != nil {
		testerr.Fatal(t, err)
	}
	return slot, int(slot * 3 / 16384)
}

// Each namespace is stored on a single node, different namespaces use different nodes, and a batch
// for many jobs gets one answer per item.
func TestCluster(t *testing.T) {
	c := startCluster(t)
	used := map[int]bool{}
	for n := range 6 {
		ns := fmt.Sprint("service-", n)
		b := open(t, c.options(ns))
		var qs []store.ClaimRequest
		for i := range 50 {
			first := claimNow(fmt.Sprint("job-", i))
			second := first
			second.ID = store.NewClaimID()
			qs = append(qs, first, second)
		}
		for i, r := range b.ClaimBatch(t.Context(), qs) {
			want := store.VerdictWon
			if i%2 == 1 { // the second claim of a job
				want = store.VerdictRunning
			}
			if r.Err != nil || r.Answer.Verdict != want {
				t.Fatalf("claim %d: %+v, %v; want %v", i, r.Answer, r.Err, want)
			}
		}

		u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{})
		if err != nil || len(u.Runs) != 50 {
			t.Errorf("recall lists %d runs, %v; want 50", len(u.Runs), err)
		}

		mustPutRecords(t, b, 0, "a", "{b}")
		wantVersion(t, b, "{b}", 1)
		if keys := listKeys(t, b, store.GetControlRequest{Limit: 10}); len(keys) != 2 {
			t.Errorf("the control records are %q; want 2", keys)
		}

		_, owner := c.owner(t, b.keys.meta())
		used[owner] = true
		for i, client := range c.clients {
			keys, err := client.Keys(t.Context(), string(b.keys)+"*").Result()
			if err != nil || (len(keys) > 0) != (i == owner) {
				t.Errorf("node %d has %d keys of a namespace of node %d, %v", i, len(keys), owner, err)
			}
		}
	}

	if len(used) < 2 {
		t.Errorf("six namespaces are stored on only %d node", len(used))
	}
}

// While a namespace's keys migrate to another node, claims succeed or are refused. No claim is lost
// or granted twice. The backend runs as the documented user.
func TestClusterMovesANamespace(t *testing.T) {
	c := startCluster(t)
	o := c.options("default")
	rules := documentedRules(t, strategyLease, true, "The option `cluster`")
	var user, limited options
	for _, admin := range c.clients {
		user = createUser(t, admin, "app", rules)
		limited = createUser(t, admin, "limited", rules+" -asking")
	}

	wantAskingWarning(t, o.with(limited), true)
	o = o.with(user)
	wantAskingWarning(t, o, false)

	b, idle := open(t, o), open(t, o)
	mustPutRecords(t, b, 0, "k")
	slot, from := c.owner(t, b.keys.meta())
	to := (from + 1) % 3

	w := startWork(b, 4)
	w.progress(t) // some keys to move
	c.move(t, slot, from, to, func() { wantVersion(t, b, "k", 1) })

	// A backend that still knows the old node must not take its empty scan for a complete listing.
	if a, err := idle.GetControl(bg, store.GetControlRequest{Limit: 10}); err == nil && len(a.Records) != 1 {
		t.Errorf("the listing after the move is %+v; want one record, or an error", a)
	}

	w.progress(t)
	all := w.end()
	for i := range all {
		all[i].check(t, b, true)
	}

	keys, err := c.clients[to].Keys(t.Context(), string(b.keys)+"*").Result()
	if err != nil || len(keys) == 0 {
		t.Errorf("the keys did not move: %v", err)
	}

	wantUsable(t, "the move", idle, o)
	for _, admin := range c.clients {
		wantNothingDenied(t, admin)
	}
	t.Logf("%d claims, %d calls unknown", len(all), w.unknown.Load())

	// A user without CLUSTER SHARDS can still run jobs.
	for _, admin := range c.clients {
		limited = createUser(t, admin, "limited", rules+" -cluster|shards")
	}
	runOnce(t, open(t, o.with(limited)), "limited")
}

// move migrates a hash slot key by key while clients are active, like redis-cli --cluster reshard.
// It calls migrated when the keys have moved but the old node still owns the slot.
func (c *testCluster) move(t testing.TB, slot int64, from, to int, migrated func()) {
	t.Helper()
	ctx := t.Context()
	do := func(node int, args ...any) {
		t.Helper()
		if err := c.clients[node].Do(ctx, args...).Err(); err != nil {
			t.Fatalf("command %v on node %d: %v", args, node, err)
		}
	}

	do(to, "cluster", "setslot", slot, "importing", c.ids[from])
	do(from, "cluster", "setslot", slot, "migrating", c.ids[to])

	for {
		keys, err := c.clients[from].ClusterGetKeysInSlot(ctx, int(slot), 5).Result()
		if err != nil {
			testerr.Fatal(t, err)
		}
		if len(keys) == 0 {
			break
		}

		args := []any{"migrate", c.nodes[to].host(), c.nodes[to].port, "", 0, 5000, "keys"}
		for _, k := range keys {
			args = append(args, k)
		}
		do(from, args...)
	}

	migrated()
	third := 3 - from - to // the nodes are 0, 1 and 2
	for _, node := range []int{to, from, third} {
		do(node, "cluster", "setslot", slot, "node", c.ids[to])
	}
}

// Claims fail while the namespace's node is down, and succeed again after its restart.
func TestClusterLosesANode(t *testing.T) {
	c := startCluster(t)
	b := open(t, c.options("losing"))

	_, owner := c.owner(t, b.keys.meta())
	c.nodes[owner].kill(t)
	var err error
	await.Until(t, "the lost node is noticed", func() bool {
		_, err = b.Claim(bg, claimNow("j"))
		return err != nil && (strings.Contains(err.Error(), "nothing listens") || strings.Contains(err.Error(), "CLUSTERDOWN"))
	})

	if err := c.nodes[owner].start(); err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", err)
	}
	await.Until(t, "claims go on when it is back", func() bool {
		_, err := b.Claim(bg, claimNow("j2"))
		return err == nil
	})
}

// An unrelated server may take over a node's address before the client reloads the topology. That
// server must not receive claims.
func TestClusterRejectsUnrelatedServer(t *testing.T) {
	openServerHost(t)
	srv := startServer(t, "--cluster-enabled", "yes", "--cluster-announce-ip", serverHost.ip)
	if err := driver(t, srv.url()).ClusterAddSlotsRange(t.Context(), 0, 16383).Err(); err != nil {
		testerr.Fatal(t, err)
	}
	awaitCluster(t, srv)

	b := open(t, options{"addrs": srv.addr(), "cluster": true})
	mustClaim(t, b, claimNow("j"), store.VerdictWon)

	srv.kill(t)
	srv.args = nil
	if err := srv.start(); err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", err)
	}

	await.Until(t, "the unrelated server is detected", func() bool {
		a, err := b.Claim(t.Context(), claimNow("j2"))
		if err == nil {
			t.Fatalf("an unrelated server answered a claim: %+v", a)
		}
		return errors.Is(err, store.ErrNotApplied) && strings.Contains(err.Error(), "is not in cluster mode")
	})
	if n := driver(t, srv.url()).DBSize(t.Context()).Val(); n != 0 {
		t.Errorf("the unrelated server has %d keys of the namespace", n)
	}
}
