package redisstore

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// With create=false nothing is created, and a read-only user can inspect a namespace without
// knowing its strategy.
func TestReadOnly(t *testing.T) {
	p := startServer(t)
	c := driver(t, p.url())
	for _, used := range []options{
		{"strategy": strategyLease},
		{"strategy": strategyStreamID},
		{"strategy": strategyIDMP, "duration": "7m", "maxSize": 70},
		{"strategy": strategyScript, "window": "6m"},
	} {
		strategy := used["strategy"].(string)
		keys := newKeyspace(strategy)
		readOnly := options{"addrs": p.addr(), "namespace": strategy, "create": false}
		mustRefuse(t, readOnly, store.ErrNotApplied, "create=false", `"`+strategy+`"`, "typo")
		if got := dump(t, c, keys); len(got) > 0 {
			t.Fatalf("create=false created %v", got)
		}

		service := open(t, used.with(options{"addrs": p.addr(), "namespace": strategy}))
		q := claimNow("j")
		mustClaim(t, service, q, store.VerdictWon)
		before := dump(t, c, keys)

		// Log in with the read-only permissions that the backend advises, and the default strategy, lease.
		s := settings{strategy: strategy, namespace: strategy}
		s.target.login = func() (string, string) { return "looker", testSecret }
		rules := strings.Fields(strings.ReplaceAll(strings.TrimPrefix(s.aclCommand(), "ACL SETUSER looker "), "'", ""))
		if err := c.ACLSetUser(t.Context(), "looker", append([]string{"reset", "on", ">" + testSecret}, rules...)...).Err(); err != nil {
			testerr.Fatal(t, err)
		}
		b := open(t, readOnly.with(options{"username": "looker", "password": testSecret}))

		d, err := b.Describe(t.Context())
		if err != nil {
			t.Fatalf("%s: Describe: %v", strategy, err)
		}
		want, _ := service.Describe(t.Context())
		if d.Strategy != strategy {
			t.Errorf("Strategy = %s, want %s", d.Strategy, strategy)
		}
		if d.Kind != want.Kind {
			t.Errorf("%s: Kind = %v, want %v", strategy, d.Kind, want.Kind)
		}
		if d.Memory != want.Memory {
			t.Errorf("%s: Memory = %v, want %v", strategy, d.Memory, want.Memory)
		}

		const warning = "an instance with these options can't start here: the namespace is used with strategy"
		if warned := strings.Contains(strings.Join(d.Warnings, "\n"), warning); warned != (strategy != strategyLease) {
			t.Errorf("%s: warned that an instance with these options cannot start: %v", strategy, warned)
		}

		if h := history(t, b, "j"); len(h) != 1 || h[0].Status != store.StatusRunning {
			t.Errorf("%s: history = %+v, want one running attempt", strategy, h)
		}
		if strategy == strategyLease {
			if u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(u.Runs) != 1 {
				t.Errorf("unfinished: %+v, %v", u, err)
			}
		}

		q.ID = store.NewClaimID()
		q.Slot++
		if a, err := b.Claim(t.Context(), q); err == nil && a.Verdict == store.VerdictWon {
			t.Errorf("%s: a read-only user can claim", strategy)
		}
		if after := dump(t, c, keys); !maps.Equal(before, after) {
			t.Errorf("%s: a read-only backend changed the store", strategy)
		}
	}

	// The stored window overrides the option, with a warning.
	longerWindow := options{"addrs": p.addr(), "namespace": strategyScript, "create": false, "strategy": strategyScript, "window": "8m"}
	d, err := open(t, longerWindow).Describe(t.Context())
	if err != nil || d.Memory.Window != 6*time.Minute {
		t.Errorf("Memory = %v, %v; want the stored window, 6m", d.Memory, err)
	}
	wantWords(t, strings.Join(d.Warnings, "\n"), []string{
		"can't start here: the namespace remembers 6m0s and 1000",
		"HSET 'anarchon:{script}:meta' memory '8m0s and 1000 runs per job'",
	})

	// A newer format is refused even for reading.
	if err := c.HSet(t.Context(), newKeyspace(strategyScript).meta(), "format", "2").Err(); err != nil {
		testerr.Fatal(t, err)
	}
	mustRefuse(t, options{"addrs": p.addr(), "namespace": strategyScript, "create": false}, store.ErrStoreFormat, "format 2")
}

// After the store's clock goes back, a read-only backend reports clamped leases but writes nothing.
func TestReadOnlyDoesNotWriteClampedLeases(t *testing.T) {
	o := fresh(t)
	clock := newClock(t, o, noon)
	mustClaim(t, open(t, o, clock.use), claimOf("j", noon), store.VerdictWon)

	clock.add(-time.Hour)
	b := open(t, o.with(options{"create": false}), clock.use)
	before := dump(t, clock.client, b.keys)

	u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{})
	if err != nil || len(u.Runs) != 1 || u.Runs[0].Left != 30*time.Second {
		t.Errorf("unfinished: %+v, %v; want a lease of 30s", u.Runs, err)
	}
	if !maps.Equal(before, dump(t, clock.client, b.keys)) {
		t.Error("a read-only backend changed the store")
	}
}
