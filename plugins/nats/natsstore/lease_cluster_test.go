package natsstore

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/await"
	"github.com/anarchon-go/anarchon/storekit"
)

// wires are the routes of a cluster, each of which can be made to carry nothing.
type wires struct {
	t   *testing.T
	all [3][3]*proxy // from, to
}

// lay has a server reach the others by the wires only.
func (w *wires) lay(i int, ports [3]int, o *server.Options) {
	o.Routes = nil
	for j, port := range ports {
		if i != j {
			w.all[i][j] = newProxy(w.t, fmt.Sprint("nats://127.0.0.1:", port))
			o.Routes = append(o.Routes, server.RoutesFromStr(w.all[i][j].url())...)
		}
	}
	o.Cluster.Advertise = "127.0.0.1:1" // they tell each other of a way that leads nowhere
}

// silence loses all that goes to a server and comes from it, and nobody is told; or the
// routes are made anew.
func (w *wires) silence(k int, silent bool) {
	for i := range w.all {
		for j, p := range w.all[i] {
			if p != nil && (i == k || j == k) {
				p.mute.Store(silent)
				p.hold.Store(silent)
				if !silent {
					p.Disconnect()
				}
			}
		}
	}
}

// TestLeaseInACluster: the network is cut in two, with the server that decides on the small
// side, and then that server is lost. Each run has one holder, the large side goes on, and
// the small one grants and renews nothing.
func TestLeaseInACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("long: a cluster of three, and elections")
	}
	w := &wires{t: t}
	servers := cluster(t, w.lay)
	var backends []storekit.Backend
	for _, s := range servers {
		backends = append(backends, openAny(t, leased(map[string]any{"url": s.ClientURL(), "replicas": 3, "callTimeout": "1s"})))
	}
	var mu sync.Mutex
	winners := map[string][]int{}
	// claims has one instance beside each of some servers ask for the same runs, until they
	// are answered.
	claims := func(what string, who ...int) *sync.WaitGroup {
		var all sync.WaitGroup
		slot := time.Now().UnixMilli()
		for n := range 10 {
			job := fmt.Sprint(what, " ", n)
			for _, i := range who {
				q := claimOf(job, slot)
				q.Instance, q.Lease = fmt.Sprint(i), 10*time.Minute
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
							t.Errorf("%s, asked beside server %d: %v", job, i, err)
							return
						}
					}
				})
			}
		}
		return &all
	}
	won := func(what string, by ...int) (n int) {
		mu.Lock()
		defer mu.Unlock()
		for job, who := range winners {
			if strings.HasPrefix(job, what) && slices.ContainsFunc(who, func(i int) bool { return slices.Contains(by, i) }) {
				n++
			}
		}
		return n
	}
	// answered asks until there is an answer.
	answered := func(what string, ask func() error) {
		t.Helper()
		await.Within(t, what, 2*time.Minute, func() bool { return ask() == nil })
	}
	leader := func() int {
		found := -1
		await.Within(t, "the stream has a leader", time.Minute, func() bool {
			for i, s := range servers {
				if s.Running() && s.JetStreamIsStreamLeader(server.DEFAULT_GLOBAL_ACCOUNT, "anarchon_default_lease") {
					found = i
				}
			}
			return found >= 0
		})
		return found
	}
	claims("whole", 0, 1, 2).Wait()

	cut := leader()
	rest := []int{(cut + 1) % 3, (cut + 2) % 3}
	q := due("held", "a")
	q.Lease = 10 * time.Minute
	var held store.ClaimAnswer
	answered("a grant", func() (err error) { held, err = backends[cut].Claim(t.Context(), q); return err })
	w.silence(cut, true)
	start := time.Now()
	small, large := claims("cut", cut), claims("cut", rest...)
	// One of the two servers may take longer to hear who leads.
	await.Within(t, "the large side goes on", 2*time.Minute, func() bool { return won("cut", rest...) == 10 })
	t.Logf("the large side went on after %v", time.Since(start).Round(time.Millisecond))
	beat := store.HeartbeatRequest{Job: "held", Slot: q.Slot, Token: held.Token, Lease: 10 * time.Minute}
	if r, err := backends[cut].Heartbeat(t.Context(), beat); err == nil {
		t.Errorf("one server of three renewed a lease: %+v", r)
	}
	var renewed store.HeartbeatAnswer
	asked := 0
	answered("the same lease on the large side", func() (err error) {
		asked++
		renewed, err = backends[rest[asked%2]].Heartbeat(t.Context(), beat)
		return err
	})
	if !renewed.Renewed {
		t.Error("the large side did not renew a lease that goes on")
	}
	if n := won("cut", cut); n > 0 {
		t.Errorf("one server of three granted %d runs", n)
	}
	w.silence(cut, false)
	small.Wait()
	large.Wait()

	gone := leader()
	servers[gone].Shutdown()
	start = time.Now()
	claims("gone", (gone+1)%3, (gone+2)%3).Wait()
	t.Logf("two of three went on after %v", time.Since(start).Round(time.Millisecond))

	if len(winners) != 30 {
		t.Errorf("%d of 30 runs were granted", len(winners))
	}
	for job, who := range winners {
		var h store.HistoryAnswer
		answered("the history", func() (err error) {
			h, err = backends[(gone+1)%3].History(t.Context(), store.HistoryRequest{Job: job, Limit: 9})
			return err
		})
		if len(who) != 1 || len(h.Attempts) != 1 || h.Attempts[0].Instance != fmt.Sprint(who[0]) {
			t.Errorf("%s: granted to %v; the store says %+v", job, who, h.Attempts)
		}
	}
}
