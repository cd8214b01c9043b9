package postgresstore

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

func TestParseSyncRequirement(t *testing.T) {
	for setting, want := range map[string]syncRequirement{
		"a":                        {1, []string{"a"}},
		"*":                        {1, []string{"*"}},
		"2":                        {1, []string{"2"}},
		"a, b,c":                   {1, []string{"a", "b", "c"}},
		"any1, first2":             {1, []string{"any1", "first2"}},
		"2 (a, b)":                 {2, []string{"a", "b"}},
		"FIRST 1 (a,b)":            {1, []string{"a", "b"}},
		" any\n12(*) ":             {12, []string{"*"}},
		`ANY 2 ("db-1","x, ""y)")`: {2, []string{"db-1", `x, "y)`}},
		`"2 (a)"`:                  {1, []string{"2 (a)"}},
	} {
		got := parseSyncRequirement(setting)
		if got.count != want.count {
			t.Errorf("%q: count = %d, want %d", setting, got.count, want.count)
		}
		if !slices.Equal(got.names, want.names) {
			t.Errorf("%q: names = %q, want %q", setting, got.names, want.names)
		}
	}
}

// A status page keeps the warning after the standbys have returned, so it must stay true then.
func TestMissingStandbysWarningDescribesThePast(t *testing.T) {
	f := facts{standbyNames: "db2", missingStandbys: 1}
	const want = "when this process connected, the server lacked 1 of the standbys"
	if got := f.missingStandbysWarning(); !strings.HasPrefix(got, want) {
		t.Errorf("warning = %q, want one that starts with %q", got, want)
	}
}

// primary is a private server with replication clients, which run in its container.
type primary struct {
	t         *testing.T
	container *containers.Container
	set       settings
	admin     *admin // its commits do not wait for standbys
}

func startPrimary(t *testing.T, args ...string) *primary {
	t.Helper()
	c := privateServer(t, "postgres-18", args...)
	set := settingsOn(t, serverURL(c))
	a := newAdmin(t, set.with(t, map[string]string{"synchronous_commit": "local"}))
	return &primary{t: t, container: c, set: set, admin: a}
}

func (p *primary) shell(command string) {
	p.t.Helper()
	if out, err := p.container.Exec(p.t.Context(), "sh", "-c", command); err != nil {
		testerr.Fatal(p.t, fmt.Errorf("%s: %s: %w", command, out, err))
	}
}

// startClient runs a replication client in the background, and waits until the client has confirmed
// a position under the given application name.
func (p *primary) startClient(name, command string) {
	p.t.Helper()
	const asPostgres = "setsid setpriv --reuid=postgres --regid=postgres --clear-groups"
	p.shell(fmt.Sprintf("cd /tmp && PGAPPNAME=%[1]s %[2]s sh -c '%[3]s' >/tmp/%[1]s.log 2>&1 &", name, asPostgres, command))

	const confirmed = "SELECT count(*) FROM pg_stat_replication WHERE application_name = $1 AND state = 'streaming' AND flush_lsn IS NOT NULL"
	await.Until(p.t, "the replication client "+name, func() bool {
		p.admin.exec("SELECT pg_logical_emit_message(true, 'test', '')") // pg_receivewal confirms only new records
		return get[int](p.admin, confirmed, name) == 1
	})
}

// startStandby starts the only standby. Its application name is "standby".
func (p *primary) startStandby() {
	p.t.Helper()
	// Without -X fetch, the backup streams the log under the same name, and can pass for the standby.
	p.startClient("standby", "pg_basebackup -c fast -X fetch -D standby -R && exec postgres -D standby -p 5433")
}

// requireStandbys sets synchronous_standby_names, and waits until the given number of clients are
// synchronous. The test must reset the setting, or dropping its schema hangs.
func (p *primary) requireStandbys(names string, synchronous int) {
	p.t.Helper()
	p.admin.exec("ALTER SYSTEM SET synchronous_standby_names = '" + names + "'")
	p.admin.exec("SELECT pg_reload_conf()")

	const count = "SELECT count(*) FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')"
	await.Until(p.t, "the setting "+names, func() bool {
		return get[string](p.admin, "SHOW synchronous_standby_names") == names && get[int](p.admin, count) == synchronous
	})
}

// expectHangWarning checks whether an inspection with the given settings warns that commits hang.
func expectHangWarning(t *testing.T, what string, set settings, want bool) {
	t.Helper()
	set.poolSize = 1
	b := open(t, set)
	defer b.Close(t.Context())

	warnings := b.schema.Load().description.Warnings
	got := slices.ContainsFunc(warnings, func(w string) bool { return strings.Contains(w, "commits hang") })
	if got != want {
		t.Errorf("%s: warning that commits hang = %t, want %t; warnings: %q", what, got, want, warnings)
	}
}

// The startup checks warn if too few synchronous standbys are connected, and only then.
func TestMissingStandbysWarning(t *testing.T) {
	tier.Nightly(t, "starts a server with a standby")
	p := startPrimary(t)
	role := p.admin.role()
	p.admin.exec("GRANT CREATE ON DATABASE postgres TO " + quoteName(role))
	ordinary := p.set.as(t, role)
	open(t, ordinary) // creates the schema while commits need no standby
	defer p.requireStandbys("", 0)

	expectForBothRoles := func(names string, synchronous int, want bool) {
		t.Helper()
		p.requireStandbys(names, synchronous)
		expectHangWarning(t, names+", as a superuser", p.set, want)
		expectHangWarning(t, names+", as an ordinary role", ordinary, want)
	}

	expectForBothRoles("", 0, false)
	expectForBothRoles("*", 0, true)
	for commit, want := range map[string]bool{"local": false, "off": true, "remote_apply": true} {
		set := ordinary.with(t, map[string]string{"synchronous_commit": commit})
		expectHangWarning(t, "no standby, synchronous_commit = "+commit, set, want)
	}

	p.startStandby()
	p.startClient("archive", "mkdir log; exec pg_receivewal --synchronous -D log")
	expectForBothRoles("absent", 0, true)
	expectForBothRoles("*", 1, false)
	expectForBothRoles("ANY 2 (standby, absent)", 1, true)
	expectForBothRoles("ANY 2 (absent, standby, archive)", 2, false)
	expectForBothRoles("archive", 1, false)
	expectForBothRoles("FIRST 3 (*)", 2, true)
	expectForBothRoles(`FIRST 1 (absent, "Standby", archive)`, 1, false)
	expectHangWarning(t, "synchronous_commit = off", ordinary.with(t, map[string]string{"synchronous_commit": "off"}), false)

	// Hide the standbys in the ways that are open to a provider.
	p.admin.exec("SET allow_system_table_mods = on; " +
		"ALTER VIEW pg_stat_replication RENAME TO all_replication; " +
		"CREATE VIEW pg_catalog.pg_stat_replication AS SELECT * FROM all_replication WHERE pg_has_role('pg_monitor', 'USAGE'); " +
		"GRANT SELECT ON pg_stat_replication TO PUBLIC")
	expectHangWarning(t, "a view that omits rows", ordinary, false)

	p.admin.exec("REVOKE SELECT ON pg_stat_replication FROM PUBLIC")
	expectHangWarning(t, "no privilege on the view", ordinary, false)

	p.admin.exec("GRANT SELECT ON pg_stat_replication TO PUBLIC")
	p.admin.exec("REVOKE EXECUTE ON FUNCTION pg_stat_get_wal_senders FROM PUBLIC")
	expectHangWarning(t, "no privilege on the function", ordinary, false)
}

// A server that allows no replication ignores synchronous_standby_names.
func TestNoWarningWithoutWALSenders(t *testing.T) {
	tier.Nightly(t, "starts its own server")
	p := startPrimary(t, "-c", "max_wal_senders=0")
	p.requireStandbys("absent", 0)

	expectHangWarning(t, "max_wal_senders = 0", p.set, false) // also commits the new schema
}
