package redisstore

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// createUser creates a user from rules in the syntax of the docs, and returns its options.
func createUser(t testing.TB, admin *redis.Client, user, rules string) options {
	t.Helper()
	if err := admin.ACLSetUser(bg, user, strings.Fields("reset "+strings.ReplaceAll(rules, "'", ""))...).Err(); err != nil {
		testerr.Fatal(t, err)
	}
	return options{"username": user, "password": "password"}
}

// wantNothingDenied fails the test if the server has denied a command, even one whose error the
// driver ignores. CONFIG GET is optional.
func wantNothingDenied(t testing.TB, admin *redis.Client) {
	t.Helper()
	entries, err := admin.ACLLog(bg, 128).Result()
	if err != nil {
		testerr.Fatal(t, err)
	}
	for _, e := range entries {
		if e.Object != "config|get" {
			t.Errorf("the documented user %s was denied the %s %s", e.Username, e.Reason, e.Object)
		}
	}
}

// The users in the docs can make every call that their strategy supports.
func TestDocumentedUsers(t *testing.T) {
	p := startServer(t)
	admin := driver(t, p.url())
	for _, strategy := range strategies {
		t.Run(strategy, func(t *testing.T) {
			lease := strategy == strategyLease
			// check returns a function that takes the results of a call. The call must succeed or,
			// if supported is false, may return ErrUnsupported.
			check := func(supported bool) func(any, error) {
				return func(_ any, err error) {
					t.Helper()
					if err != nil && (supported || !errors.Is(err, store.ErrUnsupported)) {
						testerr.Fatal(t, err)
					}
				}
			}

			o := options{"addrs": p.addr(), "strategy": strategy, "db": 1, "callTimeout": "20s"}
			app := createUser(t, admin, "app", documentedRules(t, strategy, true, "The option `db`"))
			service := open(t, o.with(options{"waitReplicas": 1, "waitTimeout": "1ms"}).with(app))

			q := claimNow("j")
			q.HistorySize = 1
			for i := range 4 { // The history is trimmed, and the last run stays unfinished.
				q.Slot++
				q.ID = store.NewClaimID()
				a := mustClaim(t, service, q, store.VerdictWon)
				check(lease)(service.Heartbeat(bg, store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: a.Token, Lease: time.Minute}))
				if i < 3 {
					mustFinish(t, service, finishOf(q, a, store.OutcomeSuccess), true)
				}
			}

			check(lease)(service.Pause(bg, store.PauseRequest{Job: q.Job, Until: store.Forever, By: "ann", Why: "test"}))
			check(lease)(nil, putRecords(service, 0, "k"))
			unknownJob := store.PruneJob{Job: "unknown", Record: store.ControlRecord{Key: "none", Version: 1, Value: "1"}}
			check(lease)(service.Prune(bg, store.PruneRequest{Before: 1, Jobs: []store.PruneJob{unknownJob}}))

			// The service and the read-only user can both read everything.
			readOnlyUser := createUser(t, admin, "reader", documentedRules(t, strategy, false, "The option `db`"))
			reader := open(t, o.with(options{"create": false}).with(readOnlyUser))
			for _, b := range []*redisBackend{service, reader} {
				history(t, b, q.Job)
				check(lease)(b.Unfinished(bg, store.UnfinishedRequest{}))
				check(lease || strategy == strategyStreamID)(b.Jobs(bg, store.JobsRequest{Limit: 10}))
				check(lease)(nil, getError(b, "k"))
				check(lease)(nil, getError(b))
			}

			// The user for anarchon certify can remove namespaces.
			o = o.with(createUser(t, admin, "certify", documentedRules(t, strategy, true, "The option `db`", "`anarchon certify`")))
			for _, namespace := range []string{"default-certify-0123456789ab", "default"} {
				cfg, err := storekit.ReadConfig(Info().Options, o.with(options{"namespace": namespace}))
				if err != nil {
					t.Fatal(err)
				}
				remover := newBackend(storekit.Env{Logger: discard()})
				check(true)(nil, errors.Join(remover.Remove(bg, cfg), remover.Close(bg)))
			}
		})
	}

	wantNothingDenied(t, admin)

	t.Run("another team", func(t *testing.T) {
		o := options{"addrs": p.addr(), "namespace": "default-prod", "callTimeout": "20s"}
		mustClaim(t, open(t, o), claimNow("j"), store.VerdictWon)
		keys, err := admin.Keys(bg, "*default-prod*").Result()
		if err != nil {
			testerr.Fatal(t, err)
		}
		if len(keys) == 0 {
			t.Fatal("the other team has no keys")
		}

		// The user for certify has the widest key patterns.
		createUser(t, admin, "certify", documentedRules(t, strategyLease, true, "`anarchon certify`"))
		outsider := driver(t, "redis://certify:password@"+p.addr())
		for _, key := range keys {
			for _, command := range [][]any{{"HVALS", key}, {"UNLINK", key}} {
				if err := outsider.Do(bg, command...).Err(); !redis.HasErrorPrefix(err, "NOPERM") {
					t.Errorf("%v: error = %v, want NOPERM", command, err)
				}
			}
		}
	})
}

// wantAskingWarning checks whether a backend with these options warns about ASKING.
func wantAskingWarning(t *testing.T, o options, want bool) {
	t.Helper()
	warnings := open(t, o).description.Warnings
	if got := slices.ContainsFunc(warnings, func(w string) bool { return strings.Contains(w, "+asking") }); got != want {
		t.Errorf("the warnings are %q; want one about ASKING: %v", warnings, want)
	}
}
