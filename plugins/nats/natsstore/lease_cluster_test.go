package natsstore

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/storekit"
)

// routeProxies holds a proxy for each route of a cluster, so that a test can partition the cluster.
type routeProxies [3][3]*proxy // from, to

// startCluster starts a cluster whose servers reach each other only through the proxies.
func (routes *routeProxies) startCluster(t *testing.T) cluster {
	c := newCluster(t)
	for i := range c {
		var urls []string
		for j, peer := range c {
			if i != j {
				routes[i][j] = newProxy(t, peer.peerAddr)
				urls = append(urls, routes[i][j].url())
			}
		}

		// With no_advertise, clients use only the servers in their url. The advertised address is
		// unreachable, so that discovered routes cannot bypass the proxies.
		c.start(t, i, fmt.Sprintf("routes: [%q, %q], no_advertise: true, advertise: %q", urls[0], urls[1], port.RefusingAddr(t)), "")
	}
	c.leader(t)
	return c
}

// setPartitioned silently drops all traffic to and from server k. If silent is false, it restores
// the traffic and makes the routes reconnect.
func (routes *routeProxies) setPartitioned(k int, silent bool) {
	for i := range routes {
		for j, p := range routes[i] {
			if p != nil && (i == k || j == k) {
				p.dropResponses.Store(silent)
				p.dropRequests.Store(silent)
				if !silent {
					p.Disconnect()
				}
			}
		}
	}
}

// TestLeaseInACluster partitions the stream's leader from the other two servers, and later shuts
// down a leader. Each run must have one holder, the majority must continue, and the minority must
// not grant or renew anything.
func TestLeaseInACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("long: a cluster of three, and elections")
	}
	tier.Slow(t, "waits for elections")

	var routes routeProxies
	servers := routes.startCluster(t)
	var backends []storekit.Backend
	for _, s := range servers {
		backends = append(backends, openAny(t, withLease(map[string]any{"url": s.url, "replicas": 3, "callTimeout": "1s"})))
	}

	var mu sync.Mutex
	winners := map[string][]int{} // by job, the instances that were granted its run; instance i uses server i

	// startClaims makes each of the instances claim the same ten runs in the background, and retry until
	// it gets a verdict. The names of the jobs start with the phase of the test.
	startClaims := func(phase string, instances ...int) *sync.WaitGroup {
		var all sync.WaitGroup
		slot := time.Now().UnixMilli()
		for n := range 10 {
			job := fmt.Sprint(phase, " ", n)
			for _, i := range instances {
				q := claimOf(job, slot)
				q.Instance = fmt.Sprint(i)
				q.Lease = 10 * time.Minute
				all.Go(func() {
					for end := time.Now().Add(4 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
						a, err := backends[i].Claim(t.Context(), q)
						if err == nil && a.Verdict == store.VerdictWon {
							mu.Lock()
							winners[job] = append(winners[job], i)
							// Report this now, because a timeout can end the test before the final count.
							if len(winners[job]) > 1 {
								t.Errorf("%s: granted to %v; want one winner", job, winners[job])
							}
							mu.Unlock()
						}

						if err == nil {
							return
						}
						if time.Now().After(end) {
							t.Errorf("%s, claimed through server %d: %v", job, i, err)
							return
						}
					}
				})
			}
		}
		return &all
	}

	// countWon returns how many runs of the phase were granted to any of the given instances.
	countWon := func(phase string, by ...int) (n int) {
		mu.Lock()
		defer mu.Unlock()
		for job, instances := range winners {
			if strings.HasPrefix(job, phase) && slices.ContainsFunc(instances, func(i int) bool { return slices.Contains(by, i) }) {
				n++
			}
		}
		return n
	}

	// awaitSuccess retries a call until it succeeds.
	awaitSuccess := func(what string, call func() error) {
		t.Helper()
		await.Within(t, what, 2*time.Minute, func() bool { return call() == nil })
	}

	// leader waits until the stream has a leader, and returns the index of that server.
	js := admin(t, servers[0].url)
	leader := func() (index int) {
		awaitSuccess("the stream has a leader", func() error {
			s, err := js.Stream(t.Context(), "anarchon_default_lease")
			if err == nil {
				_, err = fmt.Sscanf(s.CachedInfo().Cluster.Leader, "s%d", &index)
			}
			return err
		})
		return index
	}

	// All three servers are connected.
	startClaims("whole", 0, 1, 2).Wait()

	// Take a lease through the leader, before it is cut off.
	isolated := leader()
	majority := []int{(isolated + 1) % 3, (isolated + 2) % 3}
	q := dueClaim("held", "a")
	q.Lease = 10 * time.Minute
	var held store.ClaimAnswer
	awaitSuccess("a grant", func() (err error) {
		held, err = backends[isolated].Claim(t.Context(), q)
		return err
	})

	// These instances start on the server that will be cut off, and can also reach the others.
	var roaming []storekit.Backend
	var roamingOptions []map[string]any
	for _, strategy := range strategies {
		// The second server is unreachable while the instance connects, which forces it onto the first.
		other := newProxy(t, servers[majority[0]].url)
		other.SetUnreachable(true)
		url := servers[isolated].url + "," + other.url()
		o := map[string]any{"url": url, "strategy": strategy, "namespace": strategy, "replicas": 3, "callTimeout": "1s"}
		roaming = append(roaming, openAny(t, o))
		roamingOptions = append(roamingOptions, o)
		other.SetUnreachable(false)
	}

	// During the partition, only the majority grants runs and renews leases.
	routes.setPartitioned(isolated, true)
	start := time.Now()
	minorityClaims := startClaims("cut", isolated)
	majorityClaims := startClaims("cut", majority...)
	// One of the two servers may take longer to learn the new leader.
	await.Within(t, "the majority grants all runs", 2*time.Minute, func() bool { return countWon("cut", majority...) == 10 })
	t.Logf("the majority recovered after %v", time.Since(start).Round(time.Millisecond))

	beat := store.HeartbeatRequest{Job: "held", Slot: q.Slot, Token: held.Token, Lease: 10 * time.Minute}
	if r, err := backends[isolated].Heartbeat(t.Context(), beat); err == nil {
		t.Errorf("a server that is disconnected from the majority renewed a lease: %+v", r)
	}

	var renewed store.HeartbeatAnswer
	attempts := 0
	awaitSuccess("a heartbeat on the majority side", func() (err error) {
		attempts++
		renewed, err = backends[majority[attempts%2]].Heartbeat(t.Context(), beat)
		return err
	})
	if !renewed.Renewed {
		t.Error("the majority did not renew an active lease")
	}

	// The instances that know a second server must work again.
	for i, b := range roaming {
		requireUsable(t, "while the first server is cut off", b, roamingOptions[i])
		b.Close(t.Context())
	}
	if n := countWon("cut", isolated); n > 0 {
		t.Errorf("a server that is disconnected from the majority granted %d runs", n)
	}

	routes.setPartitioned(isolated, false)
	minorityClaims.Wait()
	majorityClaims.Wait()

	// After the partition has ended, the current leader shuts down.
	stopped := leader()
	servers[stopped].stop()
	start = time.Now()
	startClaims("gone", (stopped+1)%3, (stopped+2)%3).Wait()
	t.Logf("the remaining two servers recovered after %v", time.Since(start).Round(time.Millisecond))

	// Every run has exactly one winner, and the stored history names that winner.
	if len(winners) != 30 { // ten jobs in each of the three phases
		t.Errorf("%d of 30 runs were granted", len(winners))
	}
	for job, instances := range winners {
		var h store.HistoryAnswer
		awaitSuccess("the history", func() (err error) {
			h, err = backends[(stopped+1)%3].History(t.Context(), store.HistoryRequest{Job: job, Limit: 9})
			return err
		})
		if len(instances) != 1 || len(h.Attempts) != 1 || h.Attempts[0].Instance != fmt.Sprint(instances[0]) {
			t.Errorf("%s: granted to %v; the history is %+v; want one winner that matches the history", job, instances, h.Attempts)
		}
	}
}
