package redisstore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
)

// startEndpoint returns an address that behaves like a DNS name: a new connection leads to the
// server in target, and existing connections stay. prefix is inserted before each READONLY reply.
func startEndpoint(t *testing.T, target *atomic.Pointer[proc], prefix string) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	return testproxy.Serve(t, listener, func(p *testproxy.Proxy, client net.Conn) {
		server, err := p.Dial(target.Load().addr())
		if err != nil {
			return
		}

		go func() {
			defer server.Close()
			_, _ = io.Copy(server, client)
		}()
		for buf := make([]byte, 64<<10); ; {
			n, err := server.Read(buf)
			_, _ = client.Write(bytes.ReplaceAll(buf[:n], []byte("-READONLY "), []byte("-"+prefix+"READONLY ")))
			if err != nil {
				return
			}
		}
	}).Addr()
}

func mustDo(t testing.TB, c *redis.Client, args ...any) {
	t.Helper()
	if err := c.Do(t.Context(), args...).Err(); err != nil {
		testerr.Fatal(t, fmt.Errorf("%v: %w", args, err))
	}
}

// useStore makes each kind of call that a scheduler depends on, for a new job.
func useStore(s store.Store) error {
	q := claimNow(store.NewClaimID().String())
	record := store.ControlRecord{Key: q.Job, Value: "{}"}
	if _, err := store.PutControl(bg, s, store.PutControlRequest{Records: []store.ControlRecord{record}}); err != nil {
		return err
	}

	record.Version = 1
	if a, err := store.GetControl(bg, s, store.GetControlRequest{Keys: []string{q.Job}}); err != nil || !slices.Contains(a.Records, record) {
		return fmt.Errorf("read of a new control record: %v, %w", a.Records, err)
	}
	if a, err := store.GetControl(bg, s, store.GetControlRequest{Prefix: q.Job, Limit: 1}); err != nil || !slices.Contains(a.Records, record) {
		return fmt.Errorf("listing of a new control record: %v, %w", a.Records, err)
	}

	a, err := s.Claim(bg, q)
	if err != nil || a.Verdict != store.VerdictWon {
		return fmt.Errorf("claim: %v, %w", a.Verdict, err)
	}
	_, err = s.Finish(bg, finishOf(q, a, store.OutcomeSuccess))
	return err
}

// wantUsable checks that the running backend, then a tool, and then a new backend can use the
// store. The new backend comes last, because it would create the namespace for the others.
func wantUsable(t *testing.T, after string, running store.Store, o options) {
	t.Helper()
	await.Success(t, "the running backend works after "+after, func() error { return useStore(running) })
	for _, o := range []options{o.with(options{"create": false}), o} {
		await.Success(t, "a new backend works after "+after, func() error {
			b, _, err := configure(t, o)
			if err != nil {
				return err
			}
			defer b.Close(bg)
			return useStore(b)
		})
	}
}

// Behind one address, a running backend and a new one agree on whether the store is usable.
func TestFailoverBehindOneAddress(t *testing.T) {
	for _, c := range []struct {
		name, prefix, readOnly string
		fromClient             bool
	}{
		{name: "DNS name", readOnly: "yes"},
		{name: "proxy", prefix: "ERR ", readOnly: "yes"},
		{name: "proxy and the service's client", prefix: "ERR ", readOnly: "yes", fromClient: true},
		{name: "writable replica", readOnly: "no"},
	} {
		t.Run(c.name, func(t *testing.T) {
			old := startServer(t, "--save", "", "--replica-read-only", c.readOnly)
			next := startServer(t, "--save", "")
			var target atomic.Pointer[proc]
			target.Store(old)
			o := options{"addrs": startEndpoint(t, &target, c.prefix), "callTimeout": "20s"}

			// The second backend only claims, so no control read closes its connections.
			running, claimer := open(t, o), open(t, o)
			if c.fromClient {
				client := driver(t, "redis://"+o["addrs"].(string))
				claimer = openOnClient(t, client, nil)
			}
			wantUsable(t, "the start", running, o)
			mustClaim(t, claimer, claimNow("before"), store.VerdictWon)

			// Demote the server to a replica of itself. It never synchronizes, so it keeps its stale data.
			mustDo(t, driver(t, old.url()), "replicaof", old.host(), old.port)
			wantClass(t, getError(running, "k"), store.ErrNotApplied, "is a replica")
			wantClass(t, getError(running), store.ErrNotApplied, "is a replica")
			mustRefuse(t, o, store.ErrUnavailable, "is a replica")
			waiting, err := storekit.Open(t.Context(), storekit.Plugin{
				InProcess: New, Namespace: "default", Config: o, StartWithoutStore: true, Logger: discard(),
			})
			if err != nil {
				t.Fatalf("Open with StartWithoutStore during the failover: %v", err)
			}
			defer waiting.Close()

			// The address now leads to the new primary.
			target.Store(next)
			if c.readOnly == "yes" {
				_, err := claimer.Claim(bg, claimNow("during"))
				wantClass(t, err, store.ErrNotApplied, "is a replica")
				await.Success(t, "claims reach the new primary", func() error {
					_, err := claimer.Claim(bg, claimNow("after"))
					return err
				})
			}
			wantUsable(t, "the failover", running, o)
			await.Success(t, "the waiting plugin works", func() error { return useStore(waiting) })
		})
	}
}

func TestDataLoss(t *testing.T) {
	p := startServer(t, "--save", "")
	admin := driver(t, p.url())
	o := options{"addrs": p.addr(), "callTimeout": "20s"}
	running := open(t, o)
	wantUsable(t, "the start", running, o)

	mustDo(t, admin, "flushall")
	wantUsable(t, "FLUSHALL", running, o)

	p.kill(t)
	if err := p.start(); err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", err)
	}
	wantUsable(t, "a restart without persistence", running, o)

	// lose deletes the data, and makes the last check of the namespace as old as is allowed.
	lose := func(b *redisBackend) {
		mustDo(t, admin, "flushall")
		b.namespaceChecked.Store(new(b.namespaceChecked.Load().Add(-maxNamespaceAge)))
	}

	t.Run("a poll restores the namespace", func(t *testing.T) {
		lose(running)
		if _, err := running.Unfinished(bg, store.UnfinishedRequest{}); err != nil {
			testerr.Fatal(t, err)
		}
		open(t, o.with(options{"create": false}))
	})

	t.Run("a claim restores the namespace", func(t *testing.T) {
		o := o.with(options{"namespace": "claim-only", "strategy": strategyScript})
		b := open(t, o)
		lose(b)
		mustClaim(t, b, claimNow("j"), store.VerdictWon)
		open(t, o.with(options{"create": false}))
	})

	t.Run("another strategy creates the namespace", func(t *testing.T) {
		lose(running)
		open(t, o.with(options{"strategy": strategyScript}))
		mustRefuse(t, o, store.ErrNotApplied, "is used with strategy")
		_, err := running.Claim(bg, claimNow("j"))
		wantClass(t, err, store.ErrNotApplied, "is used with strategy")

		mustDo(t, admin, "flushall")
		mustClaim(t, running, claimNow("j"), store.VerdictWon)
	})
}

// StartWithoutStore waits for the end of a failover, but not for a configuration to be corrected.
func TestMarkUnavailable(t *testing.T) {
	for reply, want := range map[replyError]bool{
		"READONLY You can't write against a read only replica.": true,
		"MASTERDOWN Link with MASTER is down":                   true,
		"CLUSTERDOWN The cluster is down":                       true,
		"NOREPLICAS Not enough good replicas to write.":         true,
		"MISCONF Errors writing to the AOF file":                true,
		"WRONGPASS invalid username-password pair":              false,
		"NOPERM User u has no permissions":                      false,
	} {
		err := markUnavailable(errs.Call("setup", reply))
		if errors.Is(err, store.ErrUnavailable) != want {
			t.Errorf("%v: unavailable is %v; want %v", err, !want, want)
		}
		wantClass(t, err, store.ErrNotApplied, string(reply))
	}
}

// A Cluster's replica replaces its primary, which stays reachable.
func TestClusterFailover(t *testing.T) {
	openServerHost(t)
	args := []string{"--cluster-enabled", "yes", "--cluster-announce-ip", serverHost.ip, "--repl-diskless-sync-delay", "0"}
	old := startServer(t, args...)
	next := startServer(t, args...)
	primary := driver(t, old.url())
	replica := driver(t, next.url())

	mustDo(t, primary, "cluster", "addslotsrange", 0, 16383)
	mustDo(t, replica, "cluster", "meet", old.host(), old.port)
	await.Success(t, "the replica knows the primary", func() error {
		return replica.ClusterReplicate(bg, primary.ClusterMyID(bg).Val()).Err()
	})
	awaitCluster(t, old)

	o := options{"addrs": []string{old.addr(), next.addr()}, "cluster": true}
	running := open(t, o)
	wantUsable(t, "the start", running, o)

	mustDo(t, replica, "cluster", "failover", "takeover")
	await.Until(t, "the old primary is a replica", func() bool { return parseInfo(primary.Info(bg).Val())["role"] == "slave" })
	wantUsable(t, "the failover", running, o)

	mustDo(t, replica, "flushall")
	wantUsable(t, "FLUSHALL", running, o)
}
