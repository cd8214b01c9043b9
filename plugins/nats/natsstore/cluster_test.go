package natsstore

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// cluster is the servers of one cluster. Server 0 has the name s0, and so on.
type cluster []*natsServer

// startCluster starts three servers with JetStream and the given configuration, and waits for a leader.
func startCluster(t *testing.T, config string) cluster {
	t.Helper()
	c := newCluster(t)
	for i := range c {
		c.start(t, i, c.routes(), config)
	}
	c.leader(t)
	return c
}

// newCluster returns three servers that have not started.
func newCluster(t *testing.T) (c cluster) {
	for range 3 {
		s := newServer(t, t.TempDir())
		t.Cleanup(s.stop)
		c = append(c, s)
	}
	return c
}

// start starts server i. The settings go into the block "cluster" of its configuration.
func (c cluster) start(t *testing.T, i int, settings, config string) {
	t.Helper()
	c[i].start(t, fmt.Sprintf("jetstream: enabled, server_name: s%d, cluster: {name: c, listen: %q, %s}\n%s", i, c[i].peerAddr, settings, config))
}

// routes returns the setting that connects a server to all of c.
func (c cluster) routes() string {
	var urls []string
	for _, s := range c {
		urls = append(urls, strconv.Quote("nats://"+s.peerAddr))
	}
	return "routes: [" + strings.Join(urls, ", ") + "]"
}

// leader waits until one server leads all others, and returns its index.
func (c cluster) leader(t *testing.T) (index int) {
	t.Helper()
	leadsAll := func(s *natsServer) bool {
		var jsz struct {
			Meta jetstream.ClusterInfo `json:"meta_cluster"` // only the leader lists replicas
		}
		s.monitor(t, "jsz", &jsz)
		followers := slices.DeleteFunc(jsz.Meta.Replicas, func(p *jetstream.PeerInfo) bool { return p.Offline || !p.Current })
		return len(followers) == len(c)-1
	}

	await.Within(t, "the cluster has a leader", 30*time.Second, func() bool {
		index = slices.IndexFunc(c, leadsAll)
		return index >= 0
	})
	return index
}

// TestCluster checks that every slot has one winner while leaders change and one server shuts down.
func TestCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("long: a cluster of three")
	}
	servers := startCluster(t, "")
	options := func(s *natsServer) map[string]any {
		return map[string]any{"url": s.url, "replicas": 3, "callTimeout": "5s"}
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
			editStream(t, admin(t, servers[0].url), stream, func(c *jetstream.StreamConfig) { c.Replicas = 3 })
		}
		mustClaimWithin(t, open(t, o), claimOf("j", noon), store.VerdictFinished)
		mustClaimWithin(t, b, claimOf("j", noon+1), store.VerdictWon)
	})

	nc, err := nats.Connect(servers[0].url)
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
	servers[0].stop() // its clients reconnect to another server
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
