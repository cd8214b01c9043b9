package postgresstore

import (
	"context"
	"errors"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// logMatcher is a log destination that records whether a line contained the text.
type logMatcher struct {
	text string
	seen atomic.Bool
}

func (m *logMatcher) Write(line []byte) (int, error) {
	if strings.Contains(string(line), m.text) {
		m.seen.Store(true)
	}
	return len(line), nil
}

func TestUnrelatedPrimaries(t *testing.T) {
	set := testSettings(t)
	var first *testproxy.Proxy
	twice := set.withURL(t, func(u *url.URL) {
		first = testproxy.Start(t, u.Host, nil)
		u.Host = first.Addr() + "," + u.Host
	})
	if err := tryOpen(t, twice); err != nil {
		t.Errorf("with two addresses of one server: %v", err)
	}

	other := privateServer(t, "postgres-14")
	second := testproxy.Start(t, other.Addr(), nil)
	both := set.withURL(t, func(u *url.URL) { u.Host = first.Addr() + "," + second.Addr() })
	if err := tryOpen(t, both); !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), "all accept writes") {
		t.Errorf("with two primaries: %v; want a refusal", err)
	}

	// The second primary is down at the start and appears later.
	second.SetUnreachable(true)
	log := &logMatcher{text: "several PostgreSQL servers accept writes"}
	b := open(t, both, func(b *postgresBackend) {
		b.log = slog.New(slog.NewTextHandler(log, nil))
		b.hostCheckInterval = 50 * time.Millisecond
	})
	second.SetUnreachable(false)
	await.Until(t, "the second primary is logged", log.seen.Load)

	first.SetUnreachable(true)
	b.pool.Reset()
	_, err := b.Claim(t.Context(), claimOf("j", time.Now().UnixMilli()))
	if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "system identifier") {
		t.Errorf("claim while only the unrelated server is up: %v; want a refusal", err)
	}

	first.SetUnreachable(false)
	mustClaim(t, b, claimOf("j", time.Now().UnixMilli()), store.VerdictWon)
}

func TestChoosePrimary(t *testing.T) {
	// server returns a writer on a host. start distinguishes the restarts of a server.
	server := func(host, start, system string, timeline uint64) serverIdentity {
		return serverIdentity{serverProcess: serverProcess{started: host + start, system: system}, host: host, writable: true, timeline: timeline}
	}

	// A survey lists the servers that accept writes, after all hosts or only some have responded.
	all := func(writers ...serverIdentity) survey { return survey{writers: writers, complete: true} }
	some := func(writers ...serverIdentity) survey { return survey{writers: writers} }
	var (
		none      serverIdentity
		a         = server("a", "1", "x", 1)
		aAgain    = server("a", "2", "x", 1)
		aFailback = server("a", "3", "x", 3)
		aUpgraded = server("a", "4", "z", 1)
		b         = server("b", "1", "x", 2)
		bAgain    = server("b", "2", "x", 2)
		bUpgraded = server("b", "3", "z", 1)
		unrelated = server("c", "1", "y", 7)
	)
	const several, former, foreign = "all accept writes", "is a former primary", "is not a promoted standby"

	for name, test := range map[string]struct {
		last    serverIdentity
		hosts   survey
		want    serverIdentity
		refusal string
	}{
		"start":                    {none, all(a), a, ""},
		"start with a host down":   {none, some(a), a, ""},
		"start with two primaries": {none, all(a, b), none, several},

		"switchover":                {a, all(b), b, ""},
		"failover was undone":       {b, all(aAgain), aAgain, ""},
		"upgrade onto another host": {b, all(aUpgraded), aUpgraded, ""},
		"database moved":            {a, all(unrelated), unrelated, ""},

		"restart with a host down":     {a, some(aAgain), aAgain, ""},
		"failover":                     {a, some(b), b, ""},
		"failback by promotion":        {b, some(aFailback), aFailback, ""},
		"upgrade with a host down":     {b, some(bUpgraded), bUpgraded, ""},
		"timeline is unreadable":       {b, some(server("a", "2", "x", 0)), server("a", "2", "x", 0), ""},
		"only the former primary":      {b, some(aAgain), none, former},
		"only the primary before that": {aFailback, some(bAgain), none, former},
		"identifier is unreadable":     {server("b", "1", "", 2), some(server("a", "2", "", 1)), none, former},
		"only an unrelated server":     {a, some(unrelated), none, foreign},
		"only an unidentified server":  {a, some(server("c", "1", "", 1)), none, foreign},
		"only a server not upgraded":   {bUpgraded, some(aAgain), none, foreign},

		"standby is promoted for a drill":   {a, all(a, b), a, ""},
		"former primary returns":            {b, all(aAgain, b), b, ""},
		"restart beside a former primary":   {b, all(aAgain, bAgain), bAgain, ""},
		"failover beside an unrelated host": {a, some(b, unrelated), b, ""},
		"restart beside a promoted standby": {a, all(aAgain, b), none, several},
	} {
		reversed := survey{writers: slices.Clone(test.hosts.writers), complete: test.hosts.complete}
		slices.Reverse(reversed.writers)
		for _, hosts := range []survey{test.hosts, reversed} {
			got, err := choosePrimary(test.last, hosts)
			if got != test.want {
				t.Errorf("%s: primary = %+v, want %+v", name, got, test.want)
			}
			if test.refusal == "" {
				if err != nil {
					t.Errorf("%s: error = %v, want nil", name, err)
				}
			} else if err == nil || !strings.Contains(err.Error(), test.refusal) {
				t.Errorf("%s: error = %v, want one with %q", name, err, test.refusal)
			}
		}
	}
}

// After a failover is undone, the promoted standby may stay down. Both remedies in the refusal work.
func TestUndoneFailoverRemedies(t *testing.T) {
	promoted := serverIdentity{serverProcess: serverProcess{started: "1", system: "x"}, host: "b", writable: true, timeline: 2}
	former := serverIdentity{serverProcess: serverProcess{started: "2", system: "x"}, host: "a", writable: true, timeline: 1}
	onlyFormer := survey{writers: []serverIdentity{former}}

	_, err := choosePrimary(promoted, onlyFormer)
	for _, want := range []string{"a is a former primary", "restart all instances", "as its standbys"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error = %v, want one with %q", err, want)
		}
	}

	if got, err := choosePrimary(serverIdentity{}, onlyFormer); got != former {
		t.Errorf("after a restart: primary = %+v, %v; want the former primary", got, err)
	}
	withStandby := survey{writers: []serverIdentity{former}, complete: true}
	if got, err := choosePrimary(promoted, withStandby); got != former {
		t.Errorf("with the other host as a standby: primary = %+v, %v; want the former primary", got, err)
	}
}

// A role without special privileges can read the timeline, and a url with one host has no guard.
func TestOrdinaryRoleReadsTimeline(t *testing.T) {
	set := testSettings(t)
	set = set.as(t, newAdmin(t, set).role())
	log := slog.New(slog.DiscardHandler)
	if g, err := guardHosts(t.Context(), set, log); g != nil || err != nil {
		t.Errorf("with one host: guard %v, error %v; want neither", g, err)
	}

	set = set.withURL(t, func(u *url.URL) { u.Host += "," + testproxy.Start(t, u.Host, nil).Addr() })
	g, err := guardHosts(t.Context(), set, log)
	if err != nil {
		testerr.Fatal(t, err)
	}
	if got := g.primary(); got.timeline == 0 {
		t.Errorf("the primary is %+v; want a timeline above 0", got)
	}
}

// A role starts and works without access to the replication views, the system identifier and
// the timeline.
func TestRestrictedCatalog(t *testing.T) {
	set := testSettings(t)
	a := newAdmin(t, set)
	role := a.role()
	database := "db-" + role
	a.exec("CREATE DATABASE " + quoteName(database) + " OWNER " + quoteName(role))
	t.Cleanup(func() {
		if _, err := a.pool.Exec(context.Background(), "DROP DATABASE "+quoteName(database)+" WITH (FORCE)"); err != nil {
			testerr.Error(t, err)
		}
	})

	set = set.withURL(t, func(u *url.URL) {
		u.Path = "/" + database
		u.Host += "," + testproxy.Start(t, u.Host, nil).Addr()
	})
	inside := newAdmin(t, set)
	inside.exec("REVOKE SELECT ON pg_stat_replication FROM PUBLIC")
	inside.exec("REVOKE EXECUTE ON FUNCTION pg_control_system() FROM PUBLIC")
	inside.exec("REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn() FROM PUBLIC")

	b := open(t, set.as(t, role))
	mustClaim(t, b, claimOf("j", time.Now().UnixMilli()), store.VerdictWon)
	warnings := strings.Join(b.schema.Load().description.Warnings, "\n")
	for _, want := range []string{"pg_stat_replication", "pg_control_system"} {
		if !strings.Contains(warnings, want) {
			t.Errorf("warnings are %q; want one about %s", warnings, want)
		}
	}
}
