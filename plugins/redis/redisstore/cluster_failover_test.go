package redisstore

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/storekit"
)

// defaultGrace is the time that the scheduler gives a holder after an outage, with the default Timing.
const defaultGrace = 12500 * time.Millisecond

// holdRun claims a run, and returns a function that renews its lease.
func holdRun(t *testing.T, b *redisBackend, q store.ClaimRequest) (renew func() error) {
	t.Helper()
	granted := mustClaim(t, b, q, store.VerdictWon)
	return func() error {
		a, err := b.Heartbeat(bg, store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: granted.Token, Lease: time.Hour})
		if err == nil && !a.Renewed {
			return fmt.Errorf("the lease of %s is lost", q.Job)
		}
		return err
	}
}

// awaitJob waits until a replica has received a job.
func awaitJob(t *testing.T, replica *proc, job string) {
	t.Helper()
	c := driver(t, replica.url())
	await.Until(t, "the replica has the job", func() bool { return len(c.Keys(bg, "*:job:"+job).Val()) > 0 })
}

// Each node has a plain port and a TLS port, and no two ports are the same.
func TestClusterWithTLS(t *testing.T) {
	tier.Nightly(t, "a Cluster takes seconds to form")
	openServerHost(t)
	ca, cert, key := certificates(t, serverHost.ip)
	c := startCluster(t, tlsArgs(t, ca, cert, key)...)

	var seed string
	for i, admin := range c.clients {
		port := fmt.Sprint(nextServerPort())
		mustDo(t, admin, "config", "set", "tls-port", port)
		seed = net.JoinHostPort(c.nodes[i].host(), port)
		for _, peer := range c.clients {
			await.Until(t, "the TLS port is announced", func() bool {
				return strings.Contains(fmt.Sprint(peer.Do(bg, "cluster", "shards").Val()), "tls-port "+port)
			})
		}
	}

	for n := range 6 {
		b := open(t, options{"addrs": seed, "cluster": true, "caFile": ca, "namespace": fmt.Sprint("service-", n)})
		runOnce(t, b, "secure")
		runOnce(t, open(t, c.options(fmt.Sprint("service-", n))), "plain")
	}
	for i, admin := range c.clients {
		if moved := parseInfo(admin.Info(bg, "errorstats").Val())["errorstat_MOVED"]; moved != "" {
			t.Errorf("node %d redirected calls: %s", i, moved)
		}
	}
}

// startClusterWithReplica starts a Cluster in which the owner of the default namespace has a replica.
func startClusterWithReplica(t *testing.T, args ...string) (c *testCluster, owner int, replica *proc) {
	t.Helper()
	args = append(args, "--cluster-enabled", "yes", "--cluster-node-timeout", "2000", "--repl-diskless-sync-delay", "0")
	c = startCluster(t, args...)
	_, owner = c.owner(t, newKeyspace("default").meta())

	replica = startServer(t, args...)
	admin := driver(t, replica.url())
	for _, node := range c.nodes {
		mustDo(t, admin, "cluster", "meet", node.host(), node.port)
	}
	await.Success(t, "the replica knows the primary", func() error { return admin.ClusterReplicate(bg, c.ids[owner]).Err() })
	for _, node := range c.clients {
		await.Until(t, "the node knows the replica", func() bool { return strings.Contains(node.ClusterNodes(bg).Val(), "slave") })
	}
	return c, owner, replica
}

// The primary needs a replica, because CLUSTER SHARDS otherwise omits its hash slots once it has failed.
func TestStartWaitsForFailedClusterPrimary(t *testing.T) {
	tier.Nightly(t, "a Cluster takes seconds to detect a failure")
	c, owner, _ := startClusterWithReplica(t, "--cluster-replica-no-failover", "yes")
	c.nodes[owner].kill(t)
	for _, other := range []int{(owner + 1) % 3, (owner + 2) % 3} {
		await.Until(t, "the primary is marked as failed", func() bool {
			return strings.Contains(c.clients[other].ClusterNodes(bg).Val(), "master,fail,nofailover")
		})
	}

	o := c.options("default")
	mustRefuse(t, o, store.ErrUnavailable, redis.ErrClusterTopologyUnhealthy.Error())
	waiting, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: New, Config: o, StartWithoutStore: true, Logger: discard()})
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer waiting.Close()

	if err := c.nodes[owner].start(); err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", err)
	}
	await.Success(t, "the waiting plugin works", func() error { return useStore(waiting) })
}

// By default, a ClusterClient reloads the topology only once a minute.
func TestFromClientFollowsClusterFailover(t *testing.T) {
	tier.Nightly(t, "a Cluster takes seconds to fail over")
	c, owner, next := startClusterWithReplica(t)
	replica := driver(t, next.url())

	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.nodes[0].addr()}})
	t.Cleanup(func() { client.Close() })
	renew := holdRun(t, openOnClient(t, client, options{"callTimeout": "2s"}), claimNow("j"))
	awaitJob(t, next, "j")

	c.nodes[owner].kill(t)
	await.Until(t, "the replica is promoted", func() bool {
		_ = renew() // fails until the promotion
		return parseInfo(replica.Info(bg).Val())["role"] == "master"
	})
	await.Within(t, "the holder renews its lease", defaultGrace, func() bool { return renew() == nil })
}

func TestClusterFailoverInterruptsCallToFrozenPrimary(t *testing.T) {
	tier.Nightly(t, "a Cluster takes seconds to fail over")
	c, owner, next := startClusterWithReplica(t)
	replica := driver(t, next.url())

	renew := holdRun(t, open(t, c.options("default").with(options{"callTimeout": "1m"})), claimNow("j"))
	awaitJob(t, next, "j")

	c.nodes[owner].pause(t)
	hanging := make(chan error, 1)
	go func() { hanging <- renew() }()
	await.Until(t, "the replica is promoted", func() bool { return parseInfo(replica.Info(bg).Val())["role"] == "master" })

	await.Within(t, "the call ends", defaultGrace, func() bool { return len(hanging) > 0 })
	requireClass(t, <-hanging, store.ErrUnknown)
	await.Within(t, "the holder renews its lease", defaultGrace, func() bool { return renew() == nil })
}
