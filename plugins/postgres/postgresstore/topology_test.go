package postgresstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
)

// nodeCommands defines the shell functions that a test runs on a node.
const nodeCommands = `cd /tmp
start() { pg_ctl -sw -l log -o "-c listen_addresses=* -c unix_socket_directories=/tmp -c fsync=off" start; }
stop() { pg_ctl -sw -m fast stop; }
promote() { pg_ctl -sw promote; }
create() {
	rm -rf "$PGDATA"
	printf %s "$PGPASSWORD" >password
	initdb -N -U postgres --pwfile=password --auth-host=scram-sha-256 --auth-local=trust
	printf 'host %s all all scram-sha-256\n' all replication >>"$PGDATA/pg_hba.conf"
}
follow() { rm -rf "$PGDATA"; pg_basebackup -N -c fast -R -h "$1" -U postgres -D "$PGDATA"; }
demote() { touch "$PGDATA/standby.signal"; }
upgrade() { mv "$PGDATA" old; create; pg_upgrade -N --link -U postgres -b "$(dirname "$(command -v postgres)")" -d old -D "$PGDATA"; }
`

// node is a container that outlives its server, so that a test can stop and rebuild the server.
type node struct {
	*containers.Container
	t  *testing.T
	ip string
}

func startNode(t *testing.T) node {
	containertest.Need(t, "postgres-18")
	c, err := containers.Start(t.Context(), containers.Spec{
		Image: "postgres-18", Port: 5432, Ready: "node is ready",
		Env:        map[string]string{"PGDATA": "/tmp/data", "PGPASSWORD": testPassword},
		Entrypoint: asPostgres("create; start; echo node is ready; sleep infinity & wait"),
	})
	if err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			testerr.Error(t, err)
		}
	})

	ip, err := c.IP(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}
	return node{Container: c, t: t, ip: ip}
}

func asPostgres(script string) []string {
	return []string{"setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "sh", "-ec", nodeCommands + script}
}

func (n node) run(script string) {
	n.t.Helper()
	if out, err := n.Exec(n.t.Context(), asPostgres(script)...); err != nil {
		testerr.Fatal(n.t, fmt.Errorf("%s: %s: %w", script, out, err))
	}
}

// After each change of topology in which every host responds, the running backends and a newly
// opened one use the same server, or none.
func TestTopologies(t *testing.T) {
	tier.Slow(t, "starts several servers")
	a, b := startNode(t), startNode(t)
	var addresses sync.Map // from host name to address
	changeAddresses := func() {
		addresses.Store("a.invalid", testproxy.Start(t, a.Addr(), nil).Addr())
		addresses.Store("b.invalid", testproxy.Start(t, b.Addr(), nil).Addr())
	}
	changeAddresses()

	set := settingsOn(t, serverURL(a.Container))
	set.lookUp = func(_ context.Context, host string) ([]string, error) {
		address, _ := addresses.Load(host)
		return []string{address.(string)}, nil
	}
	on := func(hosts string) settings { return set.withURL(t, func(u *url.URL) { u.Host = hosts }) }
	set = on("a.invalid,b.invalid")

	b.run("stop; follow " + a.ip + "; start")
	log := &logMatcher{text: "from=a.invalid:5432 to=b.invalid:5432"}
	running := []*postgresBackend{
		open(t, set, func(b *postgresBackend) {
			b.log = slog.New(slog.NewTextHandler(log, nil))
			b.hostCheckInterval = time.Second
		}),
		open(t, on("b.invalid,a.invalid")), // the standby first, without target_session_attrs
	}

	// claim claims a slot on new connections, as a backend does after maxConnLifetime.
	claim := func(b *postgresBackend, job string, slot int64) (store.ClaimAnswer, error) {
		b.pool.Reset()
		q := claimOf(job, slot)
		q.MaxLate = time.Hour
		return b.Claim(t.Context(), q)
	}

	// shareServer checks that exactly one of the backends wins a slot.
	shareServer := func(step string, backends ...*postgresBackend) {
		t.Helper()
		slot := time.Now().UnixMilli()
		for i, b := range backends {
			answer, err := claim(b, step, slot)
			if err != nil {
				testerr.Fatal(t, fmt.Errorf("%s: backend %d: %w", step, i, err))
			}
			if won := answer.Verdict == store.VerdictWon; won != (i == 0) {
				t.Fatalf("%s: backend %d got %+v; want only backend 0 to win", step, i, answer)
			}
		}
	}

	usable := func(step string) {
		t.Helper()
		shareServer(step+", running", running...)
		fresh := open(t, set)
		defer fresh.Close(t.Context())
		shareServer(step, append([]*postgresBackend{fresh}, running...)...)
	}

	runningRefuse := func(step, want string) {
		t.Helper()
		for i, b := range running {
			_, err := claim(b, step, time.Now().UnixMilli())
			if errors.Is(err, store.ErrInvalid) {
				t.Fatalf("%s: backend %d got %v; want it not to be ErrInvalid", step, i, err)
			}
			if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), want) {
				t.Fatalf("%s: backend %d got %v; want ErrNotApplied and %q", step, i, err, want)
			}
		}
	}

	usable("start")

	// In a drill, the standby b is promoted while a remains the primary.
	b.run("promote")
	if err := tryOpen(t, set); !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), "all accept writes") {
		t.Errorf("opening during a drill: %v; want a refusal", err)
	}
	shareServer("during a drill", running...)
	b.run("stop; follow " + a.ip + "; start")
	usable("after a drill")

	// In a switchover, no server accepts writes until b is promoted.
	a.run("stop; demote; start")
	runningRefuse("only standbys", "name the primary")
	var waiting []*storekit.Client
	for _, endpoint := range []string{
		a.Addr() + "," + b.Addr() + "/postgres",
		b.Addr() + "/postgres",
		b.Addr() + "/postgres?target_session_attrs=primary",
	} {
		c, err := storekit.Open(t.Context(), storekit.Plugin{
			InProcess: New, Namespace: defaultNamespace, StartWithoutStore: true, Logger: slog.New(slog.DiscardHandler),
			Config: map[string]any{"url": "postgres://postgres@" + endpoint, "password": testPassword, "schema": set.schema},
		})
		if err != nil {
			t.Fatalf("StartWithoutStore on %s during a switchover: %v", endpoint, err)
		}
		defer c.Close()
		waiting = append(waiting, c)
	}

	b.run("promote")
	usable("switchover")
	if !log.seen.Load() {
		t.Error("the switchover was not logged")
	}
	for _, c := range waiting {
		await.Answer(t, c.Claim, claimOf("waited", time.Now().UnixMilli()))
		c.Close()
	}

	// The former primary a accepts writes again, but is used only once b follows it.
	a.run(`stop; rm "$PGDATA/standby.signal"; start`)
	shareServer("former primary returns", running...)
	b.run("stop")
	runningRefuse("only the former primary", "is a former primary")
	b.run("follow " + a.ip + "; start")
	usable("failover was undone")

	// pg_upgrade gives a new system identifier to the primary.
	b.run("stop")
	a.run("stop; upgrade; start")
	changeAddresses()
	usable("pg_upgrade, before the standby is rebuilt")
	b.run("follow " + a.ip + "; start")
	usable("pg_upgrade")

	// The primary loses its data, and only a start creates the schema again.
	a.run("stop; create; start")
	runningRefuse("empty server", "no longer exists")
	if err := tryOpen(t, set); err != nil {
		testerr.Fatal(t, err)
	}
	usable("empty server")
}

// A backend that moves to another server stops using its open connections to the earlier one.
func TestConnectionsFollowPrimary(t *testing.T) {
	set := testSettings(t)
	proxy := ""
	b := open(t, set.withURL(t, func(u *url.URL) {
		proxy = testproxy.Start(t, u.Host, nil).Addr()
		u.Host += "," + proxy
	}))

	before := serverPID(t, b)
	mustClaim(t, b, claimOf("j", time.Now().UnixMilli()), store.VerdictWon)
	if got := serverPID(t, b); got != before {
		t.Errorf("the connection to an unchanged primary was replaced by process %d", got)
	}

	other := serverIdentity{serverProcess: serverProcess{started: "later"}, host: proxy, writable: true}
	if _, err := b.set.guard.choose(survey{writers: []serverIdentity{other}, complete: true}); err != nil {
		t.Fatal(err)
	}
	mustClaim(t, b, claimOf("k", time.Now().UnixMilli()), store.VerdictWon)
	if serverPID(t, b) == before {
		t.Error("the claim used a connection to the earlier primary")
	}
}

// A backend that opens no new connection still moves to the only server that accepts writes, as it
// must when the host names move to another cluster while the earlier server keeps running.
func TestMonitorFollowsPrimary(t *testing.T) {
	set := testSettings(t).withURL(t, func(u *url.URL) { u.Host += "," + testproxy.Start(t, u.Host, nil).Addr() })
	earlier := serverIdentity{serverProcess: serverProcess{started: "earlier"}, writable: true}
	g := &primaryGuard{log: slog.New(slog.DiscardHandler), set: set, current: earlier}

	stop := g.monitor(10 * time.Millisecond)
	defer stop()
	await.Until(t, "the guard has left the earlier server", func() bool { return g.primary() != earlier })
}

// A running backend does not create a dropped schema, and continues after a start has created it.
func TestDroppedSchema(t *testing.T) {
	set := testSettings(t)
	a := newAdmin(t, set)
	open(t, set)
	role := a.role()
	grant := func() { a.exec(sqlTemplates{set.schema, storeNow}.grants(role)) }
	grant()
	reader := set
	reader.noCreate = true

	for _, test := range []struct {
		set  settings
		want string
	}{{set, "restart an instance"}, {set.as(t, role), "anarchon store setup postgres"}, {reader, "create=false"}} {
		b := open(t, test.set)
		for name, call := range backendCalls(t.Context()) {
			if err := call(b); err != nil { // prepares the statement
				testerr.Fatal(t, err)
			}

			a.exec("DROP SCHEMA " + quoteName(set.schema) + " CASCADE")
			err := call(b)
			expectError(t, name, err, store.ErrNotApplied, test.want)
			if errors.Is(err, store.ErrInvalid) {
				t.Errorf("%s: %v; want it not to be ErrInvalid", name, err)
			}

			if err := tryOpen(t, set); err != nil {
				testerr.Fatal(t, err)
			}
			grant()
		}
		exerciseAll(t, b, b)
	}
}

// backendCalls returns the calls that a scheduler may send first after a change to the store.
func backendCalls(ctx context.Context) map[string]func(*postgresBackend) error {
	return map[string]func(*postgresBackend) error{
		"claim": func(b *postgresBackend) error {
			_, err := b.Claim(ctx, claimOf("first", time.Now().UnixMilli()))
			return err
		},
		"unfinished": func(b *postgresBackend) error {
			_, err := b.Unfinished(ctx, store.UnfinishedRequest{})
			return err
		},
		"history": func(b *postgresBackend) error {
			_, err := b.History(ctx, store.HistoryRequest{Job: "first", Limit: 1})
			return err
		},
		"control": func(b *postgresBackend) error {
			_, err := b.GetControl(ctx, store.GetControlRequest{Keys: []string{"namespace"}})
			return err
		},
	}
}
