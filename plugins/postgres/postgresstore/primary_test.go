package postgresstore

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/await"
	"github.com/anarchon-go/anarchon/internal/testerr"
	"github.com/anarchon-go/anarchon/internal/testproxy"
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
	b := open(t, both, func(b *Backend) {
		b.log, b.hostCheckInterval = slog.New(slog.NewTextHandler(log, nil)), 50*time.Millisecond
	})
	second.SetUnreachable(false)
	await.Until(t, "the second primary is logged", log.seen.Load)

	first.SetUnreachable(true)
	b.claims.pool.Reset()
	_, err := b.Claim(t.Context(), claimOf("j", time.Now().UnixMilli()))
	if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "system identifier") {
		t.Errorf("claim while only the unrelated server is up: %v; want a refusal", err)
	}
	first.SetUnreachable(false)
	mustClaim(t, b, claimOf("j", time.Now().UnixMilli()), store.VerdictWon)
}

func TestGuardFollowsFailoverAndUpgrade(t *testing.T) {
	log := &logMatcher{text: "from=a to=b"}
	g := newPrimaryGuard(slog.New(slog.NewTextHandler(log, nil)))
	for _, step := range []struct {
		name     string
		id       serverIdentity
		accepted bool
	}{
		{"first primary", serverIdentity{address: "a", started: "1", system: "x"}, true},
		{"promoted standby", serverIdentity{address: "b", started: "2", system: "x"}, true},
		{"unrelated server", serverIdentity{address: "c", started: "3", system: "y"}, false},
		{"unidentified server", serverIdentity{address: "c", started: "3"}, false},
		{"upgrade in place", serverIdentity{address: "b", started: "4", system: "z"}, true},
		{"server from before the upgrade", serverIdentity{address: "a", started: "5", system: "x"}, false},
	} {
		if err := g.accept(step.id); (err == nil) != step.accepted {
			t.Errorf("%s: %v; want accepted = %v", step.name, err, step.accepted)
		}
	}
	if !log.seen.Load() {
		t.Error("the failover was not logged")
	}
}

func TestGuardRejectsFormerPrimary(t *testing.T) {
	type step struct {
		id       serverIdentity
		accepted bool
	}
	on := func(address, system string, timeline uint64) serverIdentity {
		return serverIdentity{address: address, system: system, timeline: timeline}
	}
	for name, steps := range map[string][]step{
		"old primary restarts":      {{on("a", "x", 1), true}, {on("b", "x", 2), true}, {on("a", "x", 1), false}, {on("b", "x", 2), true}},
		"failback by promotion":     {{on("b", "x", 2), true}, {on("a", "x", 3), true}, {on("b", "x", 2), false}},
		"timeline is unreadable":    {{on("b", "x", 2), true}, {on("a", "x", 0), true}, {on("a", "x", 1), false}},
		"identifier is unreadable":  {{on("b", "", 2), true}, {on("a", "", 1), true}},
		"upgrade restarts timeline": {{on("a", "x", 5), true}, {on("a", "y", 1), true}},
	} {
		g := newPrimaryGuard(slog.New(slog.DiscardHandler))
		for i, step := range steps {
			if err := g.accept(step.id); (err == nil) != step.accepted {
				t.Errorf("%s, step %d: %v; want accepted = %v", name, i, err, step.accepted)
			}
		}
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
	if got := slices.Collect(maps.Values(g.timelines)); len(got) != 1 || got[0] == 0 {
		t.Errorf("timelines are %v; want one above 0", g.timelines)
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
		u.Path, u.Host = "/"+database, u.Host+","+testproxy.Start(t, u.Host, nil).Addr()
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
