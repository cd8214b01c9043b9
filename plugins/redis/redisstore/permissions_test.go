package redisstore

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// permissionsNeeded returns the commands, other than INFO, that the strategy's user must be
// permitted to run.
func permissionsNeeded(strategy string) []string {
	names := map[string]bool{}
	for _, line := range slices.Concat(commonCommands, commandsByStrategy[strategy]) {
		name, _, _ := strings.Cut(line, " ")
		names[name] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// The permission check must cover exactly the commands that the scripts run.
func TestPermissionsMatchScripts(t *testing.T) {
	command := regexp.MustCompile(`redis\.p?call\('([A-Z]+)'`)
	for _, name := range strategies {
		b := &redisBackend{clock: luaPart("clock")}
		b.settings.create = true
		b.settings.strategy = name
		b.keys = newKeyspace("n")
		b.buildScripts()

		s := b.strategy
		runs := map[string]bool{"eval": true, "evalsha": true}
		for _, script := range []*script{b.scripts.setup, b.scripts.rights, b.scripts.open, s.claim, s.heartbeat, s.finish, s.history, s.unfinished, s.prune} {
			if script == nil || (script == b.scripts.open && s.kind != store.KindLease) {
				continue
			}
			for _, m := range command.FindAllStringSubmatch(script.text, -1) {
				runs[strings.ToLower(m[1])] = true
			}
		}

		if got, want := permissionsNeeded(name), slices.Sorted(maps.Keys(runs)); !slices.Equal(got, want) {
			t.Errorf("strategy %s checks the permissions\n%v, and its scripts run\n%v", name, got, want)
		}
	}
}

// The error names any missing permission.
func TestMissingPermissions(t *testing.T) {
	p := startServer(t)
	c := driver(t, p.url())
	ctx := t.Context()
	for _, strategy := range strategies {
		needed := append(permissionsNeeded(strategy), "info")
		o := options{"addrs": p.addr(), "username": "app", "password": testSecret, "strategy": strategy, "namespace": strategy}
		acl := func(without string) {
			t.Helper()
			rules := []string{"reset", "on", ">" + testSecret, "~" + string(newKeyspace(strategy)) + "*"}
			for _, name := range needed {
				if name != without {
					rules = append(rules, "+"+name)
				}
			}
			if err := c.ACLSetUser(ctx, "app", rules...).Err(); err != nil {
				testerr.Fatal(t, err)
			}
		}

		for _, name := range needed {
			acl(name)
			_, _, err := configure(t, o)
			if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(strings.ToLower(err.Error()), name) {
				t.Errorf("%s without permission for %s: %v; want an error that names it", strategy, name, err)
			}
		}

		// These permissions are sufficient for every operation.
		acl("")
		b := open(t, o)
		q := claimNow("j")
		a := mustClaim(t, b, q, store.VerdictWon)
		if strategy == strategyLease {
			if h, err := b.Heartbeat(ctx, store.HeartbeatRequest{Job: "j", Slot: q.Slot, Token: a.Token, Lease: time.Second}); err != nil || !h.Renewed {
				t.Errorf("heartbeat: %+v, %v", h, err)
			}
			if u, err := b.Unfinished(ctx, store.UnfinishedRequest{}); err != nil || len(u.Runs) != 1 {
				t.Errorf("unfinished: %+v, %v", u, err)
			}
		}
		mustFinish(t, b, finishOf(q, a, store.OutcomeSuccess), true)

		q.ID = store.NewClaimID()
		q.HistorySize = 1
		mustClaim(t, b, q, store.VerdictFinished)
		for range 3 { // the history is trimmed
			q.Slot++
			q.ID = store.NewClaimID()
			mustFinish(t, b, finishOf(q, mustClaim(t, b, q, store.VerdictWon), store.OutcomeSuccess), true)
		}
		if h := history(t, b, "j"); len(h) != 1 {
			t.Errorf("%s: the history has %d runs; want 1", strategy, len(h))
		}

		// Keys of another namespace.
		mustRefuse(t, o.with(options{"namespace": "elsewhere"}), store.ErrNotApplied, "NOPERM", "ACL SETUSER app '~anarchon:{elsewhere}:*' +info +eval")
	}
}

// A user who could run jobs, but not use control records, is refused until the printed command has run.
func TestStartNeedsControlRecords(t *testing.T) {
	p := startServer(t)
	admin := driver(t, p.url())
	server := options{"addrs": p.addr(), "callTimeout": "20s"}
	open(t, server) // creates the namespace

	const jobKeys = "~*:meta ~*:open ~*:job:* ~*:history:* ~*:runs:* ~*:order:*"
	for name, test := range map[string]struct {
		rules  string
		create bool
	}{
		"no access":               {rules: jobKeys, create: true},
		"no access, create=false": {rules: jobKeys},
		"read-only keys":          {rules: jobKeys + " %R~*:control:*", create: true},
	} {
		t.Run(name, func(t *testing.T) {
			o := server.with(createUser(t, admin, "app", "on >password +@all "+test.rules)).with(options{"create": test.create})
			_, _, err := configure(t, o)
			wantClass(t, err, store.ErrNotApplied, "ACL SETUSER app '~anarchon:{default}:*'")
			if errors.Is(err, store.ErrUnavailable) {
				t.Errorf("start: %v; want an error that StartWithoutStore does not wait out", err)
			}

			_, rules, _ := strings.Cut(err.Error(), "ACL SETUSER app ")
			if err := admin.ACLSetUser(bg, "app", strings.Fields(strings.ReplaceAll(rules, "'", ""))...).Err(); err != nil {
				testerr.Fatal(t, err)
			}
			mustPutRecords(t, open(t, o), 0, name)
		})
	}

	for _, strategy := range []string{strategyStreamID, strategyIDMP, strategyScript} {
		t.Run(strategy+" needs none", func(t *testing.T) {
			o := server.with(createUser(t, admin, "app", "on >password +@all "+jobKeys))
			b := open(t, o.with(options{"strategy": strategy, "namespace": strategy}))
			mustClaim(t, b, claimNow("j"), store.VerdictWon)
		})
	}
}
