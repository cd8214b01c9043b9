package postgresstore

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/rowlock"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// thresholds selects the SQL functions for a batch of five.
var thresholds = map[string]int{"fast path": 1, "general path": 6}

// createReversed creates the jobs j0 to j4 so that j4 has the lowest id, and returns claims for them.
func createReversed(t *testing.T, set settings) []store.ClaimRequest {
	qs := claims(5, time.Now().UnixMilli())
	slices.Reverse(qs)

	b := open(t, set)
	for _, q := range qs {
		mustClaim(t, b, claimOf(q.Job, q.Slot), store.VerdictWon)
	}
	return qs
}

// whileBlockedByJ2 locks j2, starts call, and returns the jobs that are free once call waits for j2.
func whileBlockedByJ2(a *admin, call func() error) (free string) {
	tx := a.hold("SELECT FROM job WHERE name = 'j2' FOR UPDATE")
	defer tx.Rollback(context.Background())
	done := inBackground(call)
	awaitBlocked(a, 1)

	free = get[string](a, "SELECT string_agg(encode(name, 'escape'), ' ' ORDER BY name) "+
		"FROM (SELECT name FROM job FOR UPDATE SKIP LOCKED) AS j")

	if err := errors.Join(tx.Rollback(context.Background()), <-done); err != nil {
		testerr.Fatal(a.t, err)
	}
	return free
}

// holdsNoRowWhileWaiting checks that a batch waits for a locked job only after it has released the others.
func holdsNoRowWhileWaiting(t *testing.T, set settings) {
	set.callTimeout = 5 * time.Minute // so that the wait outlasts a busy machine's delays
	qs := createReversed(t, set)

	for path, threshold := range thresholds {
		b := open(t, set, func(b *postgresBackend) { b.bulkThreshold = threshold })
		free := whileBlockedByJ2(newAdmin(t, set), func() (err error) {
			for _, r := range b.ClaimBatch(t.Context(), qs) {
				err = errors.Join(err, r.Err)
			}
			return err
		})
		if want := "j0 j1 j3 j4"; free != want {
			t.Errorf("%s: while the batch waits for j2, the free jobs are %s, want %s", path, free, want)
		}
	}
}

// locksInOneOrder checks that a caller which waits for all rows locks them in the order of their ids, not
// their names.
func locksInOneOrder(t *testing.T, set settings) {
	createReversed(t, set)
	b := open(t, set)

	free := whileBlockedByJ2(newAdmin(t, set), func() error {
		return b.pool.exec(t.Context(), "SELECT "+quoteName(set.schema)+".begin_v1('default', '{j0,j1,j2,j3,j4}', true)")
	})
	if want := "j0 j1"; free != want {
		t.Errorf("while begin_v1 waits for j2, the free jobs are %s, want %s", free, want)
	}
}

func TestLockedJobFailsAlone(t *testing.T) {
	t.Parallel()
	set := testSettings(t)
	backendtest.LockedJobFailsAlone(t, open(t, set), func(job string) (unlock func()) {
		tx := newAdmin(t, set).hold("SELECT FROM job WHERE name = '" + job + "' FOR UPDATE")
		unlock = func() { tx.Rollback(context.Background()) }
		t.Cleanup(unlock)
		return unlock
	})
}

func TestJobThatIsBeingCreatedDelaysNoOther(t *testing.T) {
	t.Parallel()
	set := testSettings(t)
	b := open(t, set)
	qs := claims(2, time.Now().UnixMilli())
	mustClaim(t, b, claimOf("j0", qs[0].Slot), store.VerdictWon)

	tx := newAdmin(t, set).hold("INSERT INTO job (namespace, name) VALUES ('default', 'j1')")
	defer tx.Rollback(context.Background())
	results := b.ClaimBatch(t.Context(), qs)

	if got := results[0]; got.Answer.Verdict != store.VerdictRunning {
		t.Errorf("the claim of the known job = %+v, want the verdict running", got)
	}
	if err := results[1].Err; !errors.Is(err, rowlock.ErrLocked) {
		t.Errorf("the claim of the new job has the error %v, want %v", err, rowlock.ErrLocked)
	}
}

// pluginOn returns an in-process plugin for the schema of set, which connects to addr.
func pluginOn(t *testing.T, set settings, addr string) storekit.Plugin {
	set = set.withURL(t, func(u *url.URL) { u.Host = addr })
	return storekit.Plugin{InProcess: New, Namespace: defaultNamespace, Config: map[string]any{"url": set.url, "schema": set.schema}}
}

func TestRunsSurvive(t *testing.T) {
	server, err := url.Parse(shared.URL(t))
	if err != nil {
		t.Fatal(err)
	}

	t.Run("a locked job", func(t *testing.T) {
		t.Parallel()
		set := testSettings(t)
		backendtest.RunsSurviveLockedJob(t, func() storekit.Plugin { return pluginOn(t, set, server.Host) }, func(job string) {
			tx := newAdmin(t, set).hold("SELECT FROM job WHERE name = '" + job + "' FOR UPDATE")
			t.Cleanup(func() { tx.Rollback(context.Background()) })
		})
	})
	t.Run("silent connections", func(t *testing.T) {
		t.Parallel()
		set := testSettings(t)
		backendtest.RunsSurviveSilentConnections(t, server.Host, func(addr string) storekit.Plugin { return pluginOn(t, set, addr) })
	})
}
