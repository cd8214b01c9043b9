package redisstore

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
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

// startPrimary starts a server that synchronizes a new replica immediately.
func startPrimary(t testing.TB) *proc { return startServer(t, "--repl-diskless-sync-delay", "0") }

// awaitConfirmation waits until a replica of primary confirms a write. It does so up to a second
// after it has connected.
func awaitConfirmation(t testing.TB, primary *proc, key string) {
	t.Helper()
	conn := driver(t, primary.url()).Conn()
	defer conn.Close()
	await.Until(t, "a replica confirms a write", func() bool {
		return conn.Set(bg, key, "", 0).Err() == nil && conn.Wait(bg, 1, 100*time.Millisecond).Val() > 0
	})
}

// startReplicated starts a primary and a replica that confirms its writes.
func startReplicated(t testing.TB) (primary, replica *proc) {
	t.Helper()
	primary = startPrimary(t)
	replica = replicaOf(t, primary)
	awaitConfirmation(t, primary, "probe")
	return primary, replica
}

// startDistantReplica starts a replica that receives the writes of primary after delay, or after a
// multiple of it if they take several reads. Nothing more reaches the replica once isCut is set.
func startDistantReplica(t testing.TB, primary *proc, delay time.Duration) (replica *proc, isCut *atomic.Bool) {
	t.Helper()

	// The container reaches this process at the address from which this process reaches the container.
	conn, err := net.Dial("tcp", primary.addr())
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer conn.Close()
	host, _ := splitAddr(t, conn.LocalAddr().String())
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Fatal(err)
	}

	isCut = new(atomic.Bool)
	link := testproxy.StartOn(t, listener, primary.addr(), func() (requests, responses testproxy.Filter) {
		return nil, func(data []byte) ([]byte, bool) {
			time.Sleep(delay)
			if isCut.Load() {
				return nil, true
			}
			return data, false
		}
	})

	_, port := splitAddr(t, link.Addr())
	replica = startServer(t, "--replicaof", host, port)
	awaitConfirmation(t, primary, "probe")
	return replica, isCut
}

// countWaits returns how often the server has run WAIT.
func countWaits(t testing.TB, server *proc) (calls int) {
	t.Helper()
	text, err := driver(t, server.url()).Info(bg, "commandstats").Result()
	if err != nil {
		testerr.Fatal(t, err)
	}
	_, _ = fmt.Sscanf(parseInfo(text)["cmdstat_wait"], "calls=%d", &calls) // missing before the first call
	return calls
}

// wantWaiting checks whether a claim, which must win, waits for a replica of primary.
func wantWaiting(t *testing.T, when string, b *redisBackend, primary *proc, want bool) {
	t.Helper()
	before := countWaits(t, primary)
	runOnce(t, b, store.NewClaimID().String())
	if got := countWaits(t, primary) > before; got != want {
		t.Errorf("%s: the claim waited for a replica: %v, want %v", when, got, want)
	}
}

// makeCheckDue makes the next write check the replicas.
func makeCheckDue(b *redisBackend) { b.defaultWait.checked.Store(new(time.Time)) }

// The primary fails just after a grant, and its replica is 100 ms behind.
func TestGrantSurvivesFailoverByDefault(t *testing.T) {
	for _, strategy := range strategies {
		t.Run(strategy, func(t *testing.T) {
			primary := startPrimary(t)
			replica, isCut := startDistantReplica(t, primary, 100*time.Millisecond)
			o := options{"strategy": strategy, "callTimeout": "1m", "waitTimeout": "20s"} // the machine may be busy

			q := claimNow("j")
			mustClaim(t, open(t, o.with(options{"url": primary.url()})), q, store.VerdictWon)
			isCut.Store(true)
			mustDo(t, driver(t, replica.url()), "replicaof", "no", "one")

			q.ID = store.NewClaimID()
			a, err := open(t, o.with(options{"url": replica.url()})).Claim(bg, q)
			if err != nil {
				testerr.Fatal(t, err)
			}
			if a.Verdict == store.VerdictWon {
				t.Error("the promoted replica granted the slot again")
			}
		})
	}
}

func TestDefaultWaitFollowsReplica(t *testing.T) {
	primary := startPrimary(t)
	o := options{"url": primary.url(), "callTimeout": "20s"}
	b := open(t, o)
	wantWaiting(t, "without a replica", b, primary, false)

	replica := replicaOf(t, primary)
	awaitConfirmation(t, primary, "probe")
	makeCheckDue(b)
	wantWaiting(t, "with a new replica", b, primary, true)
	wantWaiting(t, "with waitReplicas 0", open(t, o.with(options{"waitReplicas": 0})), primary, false)

	command := open(t, o.with(options{"create": false}))
	if warnings := strings.Join(command.description.Warnings, "\n"); strings.Contains(warnings, "do not wait") {
		t.Errorf("warnings = %q, want none about the replica", warnings)
	}
	before := countWaits(t, primary)
	if err := putRecords(command, 0, "k"); err != nil {
		testerr.Fatal(t, err)
	}
	if countWaits(t, primary) == before {
		t.Error("a command's control record did not wait for the replica")
	}

	replica.pause(t)
	runOnce(t, b, "unconfirmed")
	wantWaiting(t, "while the replica hangs", b, primary, false)

	replica.resume(t)
	awaitConfirmation(t, primary, "probe")
	makeCheckDue(b)
	wantWaiting(t, "after the replica has recovered", b, primary, true)
}

// A user who lacks a permission keeps running jobs, and causes at most the denial that reveals a revocation.
func TestDefaultWaitWithoutPermission(t *testing.T) {
	primary, _ := startReplicated(t)
	admin := driver(t, primary.url())
	o := options{"url": primary.url(), "callTimeout": "20s"}
	rules := documentedRules(t, strategyLease, true)

	claimAndWantDenials := func(t *testing.T, b *redisBackend, want int64) {
		t.Helper()
		mustDo(t, admin, "acl", "log", "reset")
		for range 5 {
			makeCheckDue(b)
			wantWaiting(t, "without the permission", b, primary, false)
		}

		entries, err := admin.ACLLog(bg, 128).Result()
		if err != nil {
			testerr.Fatal(t, err)
		}
		var denials int64
		for _, e := range entries {
			denials += e.Count
		}
		if denials != want {
			t.Errorf("the ACL log has %d denials, want %d", denials, want)
		}
	}

	t.Run("never had +wait", func(t *testing.T) {
		b := open(t, o.with(createUser(t, admin, "app", rules+" -wait")))
		wantWords(t, strings.Join(b.description.Warnings, "\n"), []string{"do not wait", "ACL SETUSER app +wait"})
		if entries := admin.ACLLog(bg, 128).Val(); slices.ContainsFunc(entries, func(e *redis.ACLLogEntry) bool { return e.Object == "wait" }) {
			t.Error("the start ran WAIT")
		}
		claimAndWantDenials(t, b, 0)

		mustDo(t, admin, "acl", "setuser", "app", "+wait")
		makeCheckDue(b)
		wantWaiting(t, "after the remedy", b, primary, true)
	})

	for _, revocation := range []string{"-wait", "-info"} {
		t.Run(revocation, func(t *testing.T) {
			b := open(t, o.with(createUser(t, admin, "app", rules)))
			wantWaiting(t, "with the documented rule", b, primary, true)
			mustDo(t, admin, "acl", "setuser", "app", revocation)
			claimAndWantDenials(t, b, 1)
		})
	}
}

func TestServerWithoutWait(t *testing.T) {
	primary := startServer(t, "--repl-diskless-sync-delay", "0", "--rename-command", "wait", "")
	replicaOf(t, primary)
	b := open(t, options{"url": primary.url(), "callTimeout": "20s"})
	runOnce(t, b, "j")
	if b.hasReplica(bg) {
		t.Error("claims wait for a replica")
	}
}

// A replica that hangs must not use up any of the limits that are shorter than waitTimeout.
func TestDefaultWaitFitsShortLimits(t *testing.T) {
	primary, replica := startReplicated(t)
	const limit = 2 * time.Second
	long := options{"waitTimeout": "50s", "callTimeout": "1m"}
	own := long.with(options{"url": primary.url()})
	client := redis.NewClient(&redis.Options{Addr: primary.addr(), ReadTimeout: limit})
	defer client.Close()

	cases := []struct {
		name           string
		backend        *redisBackend
		lease, maxLate time.Duration
	}{
		{"callTimeout", open(t, own.with(options{"callTimeout": limit.String()})), time.Hour, time.Hour},
		{"ReadTimeout", openOnClient(t, client, long), time.Hour, time.Hour},
		{"Lease", open(t, own), limit, time.Hour},
		{"MaxLate", open(t, own), time.Hour, limit},
	}
	runOnce(t, cases[0].backend, "caches the scripts")

	replica.pause(t)
	var claims sync.WaitGroup
	for _, c := range cases {
		claims.Go(func() {
			q := claimNow(c.name)
			q.Slot = time.Now().UnixMilli()
			q.Lease = c.lease
			q.MaxLate = c.maxLate

			start := time.Now()
			a, err := c.backend.Claim(bg, q)
			if err != nil || a.Verdict != store.VerdictWon {
				t.Errorf("%s: claim = %v, %v; want a grant", c.name, a.Verdict, err)
			}
			if took := time.Since(start); took >= limit {
				t.Errorf("%s: the claim took %v, want less than %v", c.name, took, limit)
			}
		})
	}
	claims.Wait()
}

func TestDefaultWaitInEachDeployment(t *testing.T) {
	tier.Nightly(t, "a Cluster takes seconds to form")
	check := func(t *testing.T, primary, replica *proc, client redis.UniversalClient, o options) {
		t.Cleanup(func() { client.Close() })
		awaitConfirmation(t, primary, "{default}probe")
		backends := map[string]*redisBackend{"own connections": open(t, o), "FromClient": openOnClient(t, client, nil)}
		for name, b := range backends {
			wantWaiting(t, name, b, primary, true)
			makeCheckDue(b)
			wantWaiting(t, name+", after a check", b, primary, true)
		}

		replica.pause(t)
		for name, b := range backends {
			runOnce(t, b, name)
			wantWaiting(t, name+", while the replica hangs", b, primary, false)
		}
	}

	t.Run("Sentinel", func(t *testing.T) {
		s := startSentinels(t, 1)
		client := redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: "main", SentinelAddrs: s.addrs, SentinelUsername: "admin", SentinelPassword: "password",
		})
		check(t, s.primary, s.replica, client, s.options())
	})
	t.Run("Cluster", func(t *testing.T) {
		c, owner, replica := startClusterWithReplica(t)
		client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.nodes[0].addr()}})
		check(t, c.nodes[owner], replica, client, c.options("default"))
	})
}

// A scheduler runs jobs every second, and holds a run with a short lease, while the replica is 20 ms
// away and then hangs for longer than two checks.
func TestJobsRunWhileReplicaHangs(t *testing.T) {
	tier.Nightly(t, "it runs jobs for 30 s")
	const jobs, healthySlots, slots, maxDelay = 50, 5, 30, 2 * time.Second
	primary := startPrimary(t)
	replica, _ := startDistantReplica(t, primary, 20*time.Millisecond)
	s, err := core.New(openPlugin(t, options{"url": primary.url()}), core.Options{Logger: discard()})
	if err != nil {
		t.Fatal(err)
	}

	var mu sync.Mutex
	delays := map[int64][]time.Duration{} // by slot, in Unix seconds
	recordRun := func(_ context.Context, r core.Run) error {
		mu.Lock()
		defer mu.Unlock()
		delays[r.Slot/1000] = append(delays[r.Slot/1000], time.Since(time.UnixMilli(r.Slot)))
		return nil
	}
	var longStarts, longEnds atomic.Int64
	runLong := func(ctx context.Context, _ core.Run) error {
		longStarts.Add(1)
		<-ctx.Done()
		longEnds.Add(1)
		return ctx.Err()
	}

	everySecond := core.Every(time.Second)
	all := []core.Job{{Name: "long", Schedule: everySecond, Handler: runLong, Timing: core.Timing{Lease: 3 * time.Second}}}
	for i := range jobs {
		all = append(all, core.Job{Name: fmt.Sprint("job", i), Schedule: everySecond, Handler: recordRun, Timing: core.Timing{Overlap: core.OverlapAllow}})
	}
	for _, job := range all {
		if err := s.Add(job); err != nil {
			t.Fatal(err)
		}
	}

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) })
	defer running.Wait()
	defer cancel()

	first := time.Now().Unix() + 2
	awaitSlot := func(n int64) (worst time.Duration) {
		await.Until(t, fmt.Sprint("all jobs run in slot ", n), func() bool {
			mu.Lock()
			defer mu.Unlock()
			worst = slices.Max(append([]time.Duration{0}, delays[first+n]...))
			return len(delays[first+n]) == jobs
		})
		return worst
	}

	var worst []time.Duration
	var waitsAfterHang int
	for n := range int64(slots) {
		worst = append(worst, awaitSlot(n).Round(time.Millisecond))
		switch n {
		case healthySlots - 1:
			replica.pause(t)
		case healthySlots + 2:
			waitsAfterHang = countWaits(t, primary)
		}
	}

	t.Logf("the longest delay of each slot: %v", worst)
	if got := slices.Max(worst); got > maxDelay {
		t.Errorf("a run started %v after its slot, want at most %v", got, maxDelay)
	}
	if got := countWaits(t, primary) - waitsAfterHang; got != 0 {
		t.Errorf("%d more batches waited for the replica that hangs, want 0", got)
	}
	if got := longStarts.Load(); got != 1 {
		t.Errorf("the long run started %d times, want once", got)
	}
	if longEnds.Load() != 0 {
		t.Error("the long run lost its lease")
	}
}

// BenchmarkClaimWithReplica measures the figures of "With a Redis replica" in docs/reference/benchmarks.md.
func BenchmarkClaimWithReplica(b *testing.B) {
	alone := startPrimary(b)
	near, _ := startReplicated(b)
	far := startPrimary(b)
	startDistantReplica(b, far, 20*time.Millisecond)

	for _, size := range []int{1, 100} {
		for _, c := range []struct {
			name    string
			primary *proc
			options options
		}{
			{"no replica", alone, nil},
			{"near, waitReplicas 0", near, options{"waitReplicas": 0}},
			{"near", near, nil},
			{"20 ms away", far, nil},
		} {
			b.Run(fmt.Sprint(size, "/", c.name), func(b *testing.B) {
				backend := open(b, freshOn(b, c.primary.url()).with(c.options))
				admin := driver(b, c.primary.url())
				var used cost
				var times []time.Duration

				used.start(b, admin)
				for b.Loop() {
					var qs []store.ClaimRequest
					for i := range size {
						qs = append(qs, claimNow(fmt.Sprint(len(times), "-", i)))
					}
					start := time.Now()
					claimAll(b, backend, qs, store.VerdictWon)
					times = append(times, time.Since(start))
				}
				used.stop(b, admin, len(times))

				slices.Sort(times)
				b.ReportMetric(float64(times[len(times)/2].Microseconds()), "median-µs")
				b.ReportMetric(float64(used.work.Microseconds())/float64(used.n), "primary-cpu-µs/op")
			})
		}
	}
}

func TestDefaultWaitOutlastsEarlyFailure(t *testing.T) {
	for took, want := range map[time.Duration]bool{0: true, time.Hour: false} {
		wait := (&replicaWaiter{replicas: 1}).newCommand(t.Context(), time.Hour)
		wait.SetErr(io.ErrUnexpectedEOF)

		var w defaultWait
		w.isActive.Store(true)
		w.record(wait, time.Now().Add(-took))
		if got := w.isActive.Load(); got != want {
			t.Errorf("after a call that failed in %v: writes wait = %t, want %t", took, got, want)
		}
	}
}

func TestControlReadReplacesCheckOnlyWithoutReplica(t *testing.T) {
	primary := startPrimary(t)
	b := open(t, options{"url": primary.url(), "callTimeout": "20s"})
	readWhileCheckIsDue := func() {
		makeCheckDue(b)
		if err := getError(b, "k"); err != nil {
			testerr.Fatal(t, err)
		}
	}

	readWhileCheckIsDue()
	wantWaiting(t, "without a replica", b, primary, false)
	if n := countWaits(t, primary); n != 0 {
		t.Errorf("the server ran WAIT %d times, want no check of the replicas after a control read", n)
	}

	replicaOf(t, primary)
	awaitConfirmation(t, primary, "probe")
	readWhileCheckIsDue()
	wantWaiting(t, "with a new replica", b, primary, true)
}
