package natsstore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// startCluster starts three embedded servers. Each change function may modify a server's options,
// and receives the route ports of all three.
func startCluster(t *testing.T, change ...func(i int, ports [3]int, o *server.Options)) []*server.Server {
	t.Helper()
	return startServers(t, clusterOptions(t, change...))
}

// clusterOptions returns the options of the servers of startCluster.
func clusterOptions(t *testing.T, change ...func(i int, ports [3]int, o *server.Options)) (all []*server.Options) {
	t.Helper()
	var ports [3]int
	var routes []string
	for i := range ports {
		ports[i] = port.Reserve(t)
		routes = append(routes, fmt.Sprint("nats://127.0.0.1:", ports[i]))
	}

	for i := range ports {
		o := &server.Options{
			JetStream: true, ServerName: fmt.Sprint("s", i), StoreDir: t.TempDir(),
			Cluster: server.ClusterOpts{Name: "c", Host: "127.0.0.1", Port: ports[i]},
			Routes:  server.RoutesFromStr(strings.Join(routes, ",")),
		}
		for _, f := range change {
			f(i, ports, o)
		}
		all = append(all, o)
	}
	return all
}

// startServers starts servers of one cluster, and waits until they have a leader.
func startServers(t *testing.T, options []*server.Options) []*server.Server {
	t.Helper()

	// Start the servers concurrently, because none becomes ready without the others.
	var starting sync.WaitGroup
	all := make([]*server.Server, len(options))
	errs := make([]error, len(options))
	for i, o := range options {
		starting.Go(func() { all[i], errs[i] = startServer(o) })
	}
	starting.Wait()

	t.Cleanup(func() {
		for _, s := range all {
			if s != nil {
				s.Shutdown()
				s.WaitForShutdown()
			}
		}
	})
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}

	await.Within(t, "the cluster has a leader", 30*time.Second, func() bool {
		for _, s := range all {
			if s.JetStreamIsLeader() && len(s.JetStreamClusterPeers()) == len(all) {
				return true
			}
		}
		return false
	})
	return all
}

// TestCluster checks that every slot has one winner while leaders change and one server shuts down.
func TestCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("long: a cluster of three")
	}
	servers := startCluster(t)
	options := func(s *server.Server) map[string]any {
		return map[string]any{"url": s.ClientURL(), "replicas": 3, "callTimeout": "5s"}
	}
	var backends []*claimOnlyBackend
	for _, s := range servers {
		backends = append(backends, open(t, options(s)))
	}

	d, _ := backends[1].Describe(t.Context())
	if w := strings.Join(d.Warnings, "\n"); !strings.Contains(w, "replicas do not make up for it") || strings.Contains(w, "on one server") {
		t.Errorf("warnings of a cluster: %s", w)
	}

	t.Run("refused while another is stored", func(t *testing.T) {
		b := backends[0]
		seen := map[refusalKind]int{}
		for i := range int64(200) {
			subject := b.settings.layout.slotSubject(eraOf(b), "in flight", noon+i)
			var requests []request
			for range 3 {
				q := claimOf("in flight", noon+i)
				requests = append(requests, conditionalPublish(subject, 0, b.settings.layout.claims, claimRecord(&q).encode()))
			}

			stored := 0
			for _, p := range b.publish(t.Context(), requests) {
				switch {
				case p.err != nil:
					t.Fatal(p.err)
				case p.refusal == nil:
					stored++
				default:
					seen[classifyRefusal(p.refusal)]++
				}
			}

			if stored != 1 {
				t.Fatalf("%d messages were stored on one subject; want 1", stored)
			}
		}

		if seen[refusalInFlight] == 0 || seen[refusalAmbiguous]+seen[refusalNotStored] > 0 {
			t.Errorf("refusals by kind: %v; want some in flight, and otherwise only conflicts", seen)
		}
		t.Logf("refusals by kind: %v", seen)
	})

	t.Run("more replicas", func(t *testing.T) {
		o := options(servers[0])
		o["namespace"], o["replicas"] = "grows", 1
		b := open(t, o)
		mustClaim(t, b, claimOf("j", noon), store.VerdictWon)

		o["replicas"] = 3
		refusedWith(t, o, store.ErrNotApplied, "num_replicas is 1 and must be 3 or more")

		for _, stream := range []string{b.settings.layout.claims, b.settings.layout.history} {
			editStream(t, admin(t, servers[0].ClientURL()), stream, func(c *jetstream.StreamConfig) { c.Replicas = 3 })
		}
		mustClaimWithin(t, open(t, o), claimOf("j", noon), store.VerdictFinished)
		mustClaimWithin(t, b, claimOf("j", noon+1), store.VerdictWon)
	})

	nc, err := nats.Connect(servers[0].ClientURL())
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer nc.Close()

	// All backends claim the same slots, through four leader changes and a shutdown.
	contest := backendtest.StartContest(t, slices.Repeat(backends, 3))
	for range 4 {
		contest.AwaitWins(30, "before the leader steps down")
		_, _ = nc.Request("$JS.API.STREAM.LEADER.STEPDOWN.anarchon_default_claims", nil, 2*time.Second)
	}
	contest.AwaitWins(30, "leaders changed")
	servers[0].Shutdown() // its clients reconnect to another server
	contest.AwaitWins(150, "a server shut down")

	for slot := range contest.End() {
		mustClaimWithin(t, backends[1], claimOf(backendtest.ContestedJob, slot), store.VerdictFinished)
	}
	if h := history(t, backends[2], backendtest.ContestedJob); len(h) != 100 {
		t.Errorf("the history has %d runs, want the history size, 100", len(h))
	}
}

// mustClaimWithin retries a claim until it succeeds, and checks the verdict.
func mustClaimWithin(t *testing.T, b *claimOnlyBackend, q store.ClaimRequest, want store.Verdict) {
	t.Helper()
	await.Within(t, "an answer", 30*time.Second, func() bool {
		a, err := b.Claim(t.Context(), q)
		if err == nil && a.Verdict != want {
			t.Fatalf("%+v; want %v", a, want)
		}
		return err == nil
	})
}
