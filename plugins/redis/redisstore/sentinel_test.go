package redisstore

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// watcherRules is the documented Sentinel user without the channel +slave-reconf-done, which the backend
// must not require.
const watcherRules = "on >password &+switch-master &+replica-reconf-done +subscribe +ping " +
	"+sentinel|get-master-addr-by-name +sentinel|sentinels"

// testSentinels is a primary, its replica, and Sentinels whose default user is off.
type testSentinels struct {
	primary, replica *proc
	procs            []*proc
	admins           []*redis.Client
	addrs            []string
}

// startSentinels starts a deployment with n Sentinels.
func startSentinels(t *testing.T, n int) *testSentinels {
	t.Helper()
	s := &testSentinels{primary: startServer(t, "--repl-diskless-sync-delay", "0")}
	s.replica = replicaOf(t, s.primary)
	for range n {
		s.add(t, s.primary.addr())
	}
	return s
}

// add starts a Sentinel that monitors the server at addr.
func (s *testSentinels) add(t *testing.T, addr string, args ...string) {
	t.Helper()
	host, port := splitAddr(t, addr)
	conf := writeContainerFile(t, fmt.Sprintf(`
		user default off
		user admin on >password &* +@all
		user watcher %s
		sentinel sentinel-user admin
		sentinel sentinel-pass password
		sentinel monitor main %s %s 1
	`, watcherRules, host, port))

	p := startServer(t, append([]string{conf, "--sentinel"}, args...)...)
	s.procs = append(s.procs, p)
	s.admins = append(s.admins, driver(t, "redis://admin:password@"+p.addr()))
	s.addrs = append(s.addrs, p.addr())
}

func (s *testSentinels) options() options {
	return options{
		"addrs": s.addrs, "sentinelMaster": "main", "sentinelUsername": "watcher", "sentinelPassword": "password",
		"dialTimeout": "20s", "callTimeout": "20s",
	}
}

// stopReplication makes the replica miss all later writes, as in a partition.
func (s *testSentinels) stopReplication(t *testing.T) {
	t.Helper()
	mustDo(t, driver(t, s.replica.url()), "replicaof", "no", "one")

	// Keep the Sentinels from restoring the replication.
	mustDo(t, driver(t, s.replica.url()), "acl", "setuser", "default", "-replicaof", "-slaveof", "-client|kill")
}

// outvoteFirst makes all Sentinels but the first name the former replica, without an announcement.
func (s *testSentinels) outvoteFirst(t *testing.T) {
	t.Helper()
	for _, admin := range s.admins[1:] {
		mustDo(t, admin, "sentinel", "remove", "main")
		mustDo(t, admin, "sentinel", "monitor", "main", s.replica.host(), s.replica.port, 2)
	}
}

// failOver runs SENTINEL FAILOVER on the last Sentinel.
func (s *testSentinels) failOver(t *testing.T) {
	t.Helper()
	admin := s.admins[len(s.admins)-1]
	await.Success(t, "the failover starts", func() error { return admin.Do(bg, "sentinel", "failover", "main").Err() })
}

func (s *testSentinels) awaitSubscription(t *testing.T, sentinel int) {
	t.Helper()
	await.Until(t, "the backend subscribes", func() bool { return strings.Contains(s.admins[sentinel].ClientList(bg).Val(), "flags=P") })
}

// awaitClaimsOn waits until b's claims reach the server.
func awaitClaimsOn(t *testing.T, b *redisBackend, server *proc) {
	t.Helper()
	c := driver(t, server.url())
	await.Until(t, "claims reach "+server.addr(), func() bool {
		q := claimNow(store.NewClaimID().String())
		_, err := b.Claim(bg, q)
		return err == nil && len(c.Keys(bg, "*:job:"+q.Job).Val()) > 0
	})
}

// wantClaimOn checks that b's next claim reaches the server.
func wantClaimOn(t *testing.T, b *redisBackend, server *proc) {
	t.Helper()
	job := store.NewClaimID().String()
	runOnce(t, b, job)
	if len(driver(t, server.url()).Keys(bg, "*:job:"+job).Val()) == 0 {
		t.Errorf("the claim did not reach %s", server.addr())
	}
}

// The first Sentinel keeps naming the former primary, and the new primary has only expired leases.
func TestSentinelMajority(t *testing.T) {
	t.Parallel()
	s := startSentinels(t, 3)
	idle := open(t, s.options())
	holder := open(t, s.options())

	held := claimNow("held")
	held.Lease = time.Millisecond
	renew := holdRun(t, holder, held)
	crashed := claimNow("crashed")
	crashed.Lease = time.Millisecond
	mustClaim(t, holder, crashed, store.VerdictWon)
	awaitJob(t, s.replica, crashed.Job)

	s.stopReplication(t)
	await.Success(t, "the holder renews on the former primary", renew)
	s.outvoteFirst(t)
	awaitClaimsOn(t, holder, s.replica)
	wantClaimOn(t, idle, s.replica)
	wantClaimOn(t, open(t, s.options()), s.replica)

	// Neither a takeover nor a newer slot ends the run, and other jobs do not wait.
	takeover := takeoverOf(held, time.Hour)
	next := claimNow(held.Job)
	next.Slot++
	next.Lease = time.Hour
	results := idle.ClaimBatch(bg, []store.ClaimRequest{takeover, claimNow("other"), next})
	requireClass(t, results[0].Err, store.ErrNotApplied, "holder renews")
	requireClass(t, results[2].Err, store.ErrNotApplied, "holder renews")
	if results[1].Answer.Verdict != store.VerdictWon {
		t.Errorf("claim of another job = %+v, want a grant", results[1])
	}

	await.Success(t, "the holder renews on the new primary", renew)
	mustClaim(t, idle, takeover, store.VerdictRunning)
	await.Until(t, "the crashed run is taken over", func() bool {
		a, _ := idle.Claim(bg, takeoverOf(crashed, 100*time.Millisecond))
		return a.Verdict == store.VerdictWon
	})
}

func takeoverOf(q store.ClaimRequest, lease time.Duration) store.ClaimRequest {
	q.ID = store.NewClaimID()
	q.Instance = "another"
	q.Reason = store.ReasonTakeover
	q.After = 1
	q.Lease = lease
	return q
}

// Three schedulers keep one run through a failover before which no call has failed.
func TestSentinelFailoverKeepsHealthyRun(t *testing.T) {
	tier.Nightly(t, "a lease must expire")
	t.Parallel()
	s := startSentinels(t, 3)

	var starts atomic.Int32
	job := core.Job{Name: "j", Schedule: core.Every(time.Second), Timing: core.Timing{Lease: 9 * time.Second, Heartbeat: 3 * time.Second}}
	job.Handler = func(context.Context, core.Run) error {
		starts.Add(1)
		<-t.Context().Done()
		return nil
	}
	for range 3 {
		scheduler, err := core.New(openPlugin(t, s.options()), core.Options{Logger: discard()})
		if err != nil {
			t.Fatal(err)
		}
		if err := scheduler.Add(job); err != nil {
			t.Fatal(err)
		}

		stopped := make(chan error)
		go func() { stopped <- scheduler.Run(t.Context()) }()
		t.Cleanup(func() { <-stopped })
	}
	awaitJob(t, s.replica, job.Name)

	s.stopReplication(t)
	successor := open(t, options{"url": s.replica.url(), "callTimeout": "20s"})
	isLeased := func() bool {
		a, err := successor.Unfinished(bg, store.UnfinishedRequest{})
		if err != nil {
			testerr.Fatal(t, err)
		}
		return slices.ContainsFunc(a.Runs, func(r store.UnfinishedRun) bool { return r.Left > 0 })
	}
	await.Until(t, "the lease expires on the replica", func() bool { return !isLeased() })

	s.outvoteFirst(t)
	await.Until(t, "the new primary has a valid lease", isLeased)
	if attempts := history(t, successor, job.Name); len(attempts) != 1 {
		t.Errorf("attempts = %+v, want only the first", attempts)
	}
	if n := starts.Load(); n != 1 {
		t.Errorf("the job started %d times, want once", n)
	}
}

// A backend that makes no calls disconnects from the former primary before that server is demoted.
func TestSentinelAnnouncesFailover(t *testing.T) {
	tier.Nightly(t, "a failover takes seconds")
	for n := 1; n <= 3; n++ {
		t.Run(fmt.Sprint(n, " Sentinels"), func(t *testing.T) {
			t.Parallel()
			s := startSentinels(t, n)
			former := driver(t, s.primary.url())
			mustDo(t, former, "acl", "setuser", "default", "-replicaof", "-slaveof", "-client|kill")
			b := open(t, s.options().with(options{"db": 1}))
			for i := range n {
				s.awaitSubscription(t, i)
			}

			s.failOver(t)
			await.Until(t, "the backend disconnects", func() bool { return !strings.Contains(former.ClientList(bg).Val(), " db=1 ") })

			runOnce(t, b, "j")
			if len(driver(t, s.replica.url()+"/1").Keys(bg, "*:job:j").Val()) == 0 {
				t.Error("the claim did not reach the new primary")
			}
			for _, admin := range s.admins {
				wantNothingDenied(t, admin)
			}
		})
	}
}

func TestSentinelFailoverWithTLS(t *testing.T) {
	tier.Nightly(t, "a failover takes seconds")
	t.Parallel()
	openServerHost(t)
	ca, cert, key := certificates(t, serverHost.ip)
	files := tlsArgs(t, ca, cert, key)
	listen := func() (addr string, args []string) {
		port := fmt.Sprint(nextServerPort())
		return net.JoinHostPort(serverHost.ip, port), append([]string{"--tls-port", port, "--tls-replication", "yes"}, files...)
	}

	primaryAddr, args := listen()
	s := &testSentinels{primary: startServer(t, append(args, "--repl-diskless-sync-delay", "0")...)}
	host, port := splitAddr(t, primaryAddr)
	_, args = listen()
	s.replica = startServer(t, append(args, "--replicaof", host, port)...)
	for i := range 3 {
		addr, args := listen()
		s.add(t, primaryAddr, args...)
		s.addrs[i] = addr
	}

	b := open(t, s.options().with(options{"caFile": ca}))
	renew := holdRun(t, b, claimNow("j"))
	awaitJob(t, s.replica, "j")

	s.failOver(t)
	s.awaitPromotion(t)
	awaitClaimsOn(t, b, s.replica)
	await.Success(t, "the holder renews its lease", renew)
}

func (s *testSentinels) awaitPromotion(t *testing.T) {
	t.Helper()
	c := driver(t, s.replica.url())
	await.Until(t, "the replica is promoted", func() bool { return parseInfo(c.Info(bg).Val())["role"] == "master" })
}

// Without Sentinels, the backend can even reconnect, and a heartbeat does not wait for the vote.
func TestSentinelsUnavailable(t *testing.T) {
	tier.Nightly(t, "a vote must time out")
	for name, signal := range map[string]string{"down": "KILL", "unresponsive": "STOP"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startSentinels(t, 3)
			b := open(t, s.options().with(options{"dialTimeout": "40s", "callTimeout": "40s"})) // a vote may take 5 s
			q := claimNow("j")
			granted := mustClaim(t, b, q, store.VerdictWon)

			for _, p := range s.procs {
				p.must(t, signal)
			}
			hangUp(t, driver(t, s.primary.url()))
			time.Sleep(time.Second) // outlasts the last vote

			ctx, cancel := contextIn(t, 4*time.Second)
			defer cancel()
			if _, err := b.Heartbeat(ctx, store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: granted.Token, Lease: q.Lease}); err != nil {
				testerr.Fatal(t, err)
			}
			mustClaim(t, b, claimNow("next"), store.VerdictWon)
		})
	}
}

func TestIdleBackendSendsSentinelsNothing(t *testing.T) {
	tier.Nightly(t, "it observes five idle seconds")
	t.Parallel()
	s := startSentinels(t, 1)
	runOnce(t, open(t, s.options()), "j")
	s.awaitSubscription(t, 0)

	await.Until(t, "both connections are idle for five seconds", func() bool {
		idle := 0
		for client := range strings.Lines(s.admins[0].ClientList(bg).Val()) {
			var seconds int
			_, fields, _ := strings.Cut(client, " idle=")
			_, _ = fmt.Sscan(fields, &seconds)
			if seconds >= 5 && strings.Contains(client, "user=watcher") {
				idle++
			}
		}
		return idle == 2
	})
}

func TestSentinelsNameOneServerDifferently(t *testing.T) {
	tier.Nightly(t, "it spans several votes")
	t.Parallel()
	s := startSentinels(t, 1)
	for range 2 {
		s.add(t, testproxy.Start(t, s.primary.addr(), nil).Addr())
	}

	b := open(t, s.options())
	for _, p := range s.procs {
		p.kill(t)
		time.Sleep(time.Second) // outlasts the last vote
		wantClaimOn(t, b, s.primary)
	}
}

func TestDiscoveredSentinelReplacesConfigured(t *testing.T) {
	tier.Nightly(t, "a failover takes seconds")
	t.Parallel()
	s := startSentinels(t, 2)
	await.Until(t, "the first Sentinel knows the second", func() bool {
		peers, _ := s.admins[0].Do(bg, "sentinel", "sentinels", "main").Slice()
		return len(peers) == 1
	})
	b := open(t, s.options().with(options{"addrs": s.addrs[0]}))
	s.awaitSubscription(t, 0)

	s.procs[0].kill(t)
	s.failOver(t)
	s.awaitPromotion(t)
	s.primary.kill(t)
	awaitClaimsOn(t, b, s.replica)
}

// The service's client logs in to the Sentinel as the documented user.
func TestFromClientFollowsSentinelFailover(t *testing.T) {
	tier.Nightly(t, "a failover takes seconds")
	for name, signal := range map[string]string{"killed": "KILL", "unresponsive": "STOP"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startSentinels(t, 1)
			channels, commands := documentedUser(t, "watcher")
			createUser(t, s.admins[0], "watcher", channels+" "+commands)

			client := redis.NewFailoverClient(&redis.FailoverOptions{
				MasterName: "main", SentinelAddrs: s.addrs, SentinelUsername: "watcher", SentinelPassword: "password",
			})
			t.Cleanup(func() { client.Close() })
			renew := holdRun(t, openOnClient(t, client, options{"callTimeout": "2s"}), claimNow("j"))
			awaitJob(t, s.replica, "j")
			s.awaitSubscription(t, 0)

			s.failOver(t)
			s.primary.must(t, signal)
			s.awaitPromotion(t)
			await.Within(t, "the holder renews its lease", defaultGrace, func() bool { return renew() == nil })
		})
	}
}

// A primary without replicas may have been replaced, so the error must not advise letting it write.
func TestAdviceWithoutReplicas(t *testing.T) {
	p := startServer(t)
	b := open(t, options{"url": p.url(), "callTimeout": "20s"})
	mustDo(t, driver(t, p.url()), "config", "set", "min-replicas-to-write", 1)

	_, err := b.Claim(bg, claimNow("j"))
	requireClass(t, err, store.ErrNotApplied, "keep the setting", "two primaries")
}
