package postgresstore

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// Backups and logical subscribers do not count as standbys. Advising the operator to make commits
// wait for them would make commits hang.
func TestStandbys(t *testing.T) {
	tier.Slow(t, "starts several servers")
	c := privateServer(t, "postgres-18", "-c", "wal_level=logical")
	set := settingsOn(t, serverURL(c))
	a := newAdmin(t, set)
	ordinary := a.role()
	a.exec("GRANT CREATE ON DATABASE postgres TO " + quoteName(ordinary))

	// The function start runs a replication client in the background, and waits until the server streams
	// to the given number of clients.
	start := func(what, command string, followers int) {
		t.Helper()
		shell := fmt.Sprintf("cd /tmp && setsid setpriv --reuid=postgres --regid=postgres --clear-groups sh -c '%s' >/tmp/%s.log 2>&1 &", command, what)
		if out, err := c.Exec(t.Context(), "sh", "-c", shell); err != nil {
			t.Fatal(out, err)
		}
		await.Until(t, what, func() bool {
			return get[int](a, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == followers
		})
	}

	check := func(name string, set settings, want int) {
		t.Helper()
		d := open(t, set).schema.Load().description
		warned := slices.ContainsFunc(d.Warnings, func(w string) bool { return strings.Contains(w, "synchronous_standby_names") })
		if got := setting(d, "standbys"); got != fmt.Sprint(want) || warned != (want > 0) {
			t.Errorf("%s sees %s standbys, warnings %q; want %d", name, got, d.Warnings, want)
		}
	}

	start("backup", "mkdir log; exec pg_receivewal -D log", 1)
	start("subscriber", "exec pg_recvlogical -d postgres --slot s --create-slot --start -f /dev/null", 2)
	asService := settingsOn(t, serverURL(c)).as(t, ordinary)
	check("a superuser", set, 0)
	check("the service's role", asService, 0)

	start("standby", "pg_basebackup -D standby -R && exec postgres -D standby -p 5433", 3)
	await.Until(t, "the standby's first report", func() bool {
		return get[int](a, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'walreceiver' AND replay_lsn IS NOT NULL") == 1
	})
	check("a superuser", set, 1)
	check("the service's role", asService, 1)

	// The standby's port is not published, so call the function from inside the container.
	read := "SELECT " + quoteName(set.schema) + ".get_control_v6('default', '{k}', '', '', 1)"
	out, err := c.Exec(t.Context(), "psql", "-U", "postgres", "-p", "5433", "-c", read)
	if !strings.Contains(fmt.Sprint(out, err), "the server is a standby") {
		t.Errorf("reading control records on the standby: %s, %v; want an error", out, err)
	}

	// A poll calls that function if its statement returns no row.
	poll := "PREPARE poll AS " + sqlTemplates{set.schema, storeNow}.statements().controlRecord
	for port, want := range map[string]string{"5432": "(1 row)", "5433": "(0 rows)"} {
		out, err := c.Exec(t.Context(), "psql", "-U", "postgres", "-p", port, "-c", poll, "-c", "EXECUTE poll('default', 'k')")
		if !strings.Contains(out, want) {
			t.Errorf("polling for a control record on port %s: %s, %v; want %s", port, out, err, want)
		}
	}
}
