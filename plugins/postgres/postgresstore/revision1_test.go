package postgresstore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// firstSchema returns the SQL with which the first release creates its tables and functions.
// testdata/first has the functions that were replaced since.
func firstSchema(t testing.TB, text sqlTemplates) string {
	t.Helper()
	return earlierSQL(t, text, "testdata/first/", "sql/1/", "tables", "begin", "trim", "claim", "heartbeat", "finish", "unfinished") +
		fmt.Sprintf("INSERT INTO %s.meta VALUES ('format', '1'), ('revision', '1');\n", quoteName(text.schema))
}

// earlierSQL concatenates the named files, each from the directory replaced if it exists there, and
// otherwise from kept.
func earlierSQL(t testing.TB, text sqlTemplates, replaced, kept string, names ...string) string {
	t.Helper()
	var b strings.Builder
	for _, name := range names {
		sql, err := os.ReadFile(replaced + name + ".sql")
		if errors.Is(err, os.ErrNotExist) {
			sql, err = os.ReadFile(kept + name + ".sql")
		}
		if err != nil {
			t.Fatal(err)
		}
		b.WriteString(text.fill(string(sql)))
	}
	return b.String()
}

// createRevision1 creates a schema as the first release does, and returns its owner.
func createRevision1(t testing.TB, set settings) *admin {
	t.Helper()
	a := newAdmin(t, set)
	a.exec("CREATE SCHEMA "+quoteName(set.schema), pgx.QueryExecModeSimpleProtocol)
	a.exec(firstSchema(t, sqlTemplates{set.schema, storeNow}), pgx.QueryExecModeSimpleProtocol)
	return a
}

// openFirst opens a backend that calls the first release's functions, whatever the schema's
// revision is.
func openFirst(t testing.TB, set settings, change ...func(*Backend)) *Backend {
	t.Helper()
	b := open(t, set, change...)
	b.schema.Store(&schema{
		sql:            sqlTemplates{set.schema, b.now}.statements(1),
		outdatedReason: "create=false prevents the upgrade",
		revision:       1,
		inspectedAt:    time.Now().Add(24 * time.Hour),
	})
	return b
}

// firstGrants are the grants that the first release documents.
const firstGrants = `
	REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA %[1]s FROM PUBLIC;
	GRANT USAGE ON SCHEMA %[1]s TO %[2]s;
	GRANT SELECT ON %[1]s.meta TO %[2]s;
	GRANT SELECT, INSERT, UPDATE ON %[1]s.job TO %[2]s;
	GRANT SELECT, INSERT, UPDATE, DELETE ON %[1]s.attempt TO %[2]s;
	GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA %[1]s TO %[2]s;
	ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;`

// behindWarning returns the backend's warning that the schema needs an upgrade, or "".
func behindWarning(b *Backend) string {
	w := b.schema.Load().description.Warnings
	i := slices.IndexFunc(w, func(w string) bool { return strings.Contains(w, "anarchon store setup postgres") })
	if i < 0 {
		return ""
	}
	return w[i]
}

// With the first release's privileges, everything works as before and a warning explains how to
// upgrade. After the owner's upgrade, the new features work without a restart or further grants,
// and instances of the first release keep working.
func TestFirstReleasePrivileges(t *testing.T) {
	set := testSettings(t)
	a := createRevision1(t, set)
	role := a.role()
	a.exec(fmt.Sprintf(firstGrants, quoteName(set.schema), quoteName(role)), pgx.QueryExecModeSimpleProtocol)
	defer a.exec("ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO PUBLIC")

	asRole := set.as(t, role)
	b, old := open(t, asRole), openFirst(t, asRole)
	if w := behindWarning(b); !strings.Contains(w, "is not the owner") {
		t.Errorf("the warning is %q; want it to name the role and the command", w)
	}
	exerciseAll(t, b, old)

	jobs, err := b.Jobs(t.Context(), store.JobsRequest{Limit: 10})
	if err != nil || len(jobs.Jobs) != 1 {
		t.Fatalf("jobs: %+v, %v; want the one that ran", jobs, err)
	}
	if got := jobs.Jobs[0].Last.Status; got != store.StatusFailed {
		t.Errorf("Last.Status = %v, want failed", got)
	}
	if jobs.Jobs[0].Unfinished {
		t.Error("Unfinished = true, want false")
	}

	pause := store.PauseRequest{Job: "j", Until: store.Forever, By: "me"}
	_, err = b.Pause(t.Context(), pause)
	expectError(t, "pause", err, store.ErrUnsupported, "anarchon store setup postgres")

	// The owner upgrades the schema while both instances run.
	script, err := SetupSQL(set.schema, "")
	if err != nil {
		t.Fatal(err)
	}
	a.exec(script, pgx.QueryExecModeSimpleProtocol)
	if p, err := b.Pause(t.Context(), pause); err != nil || !p.Pause.Stands(p.Now) {
		t.Fatalf("pause after the set-up: %+v, %v", p, err)
	}
	if w := behindWarning(b); w != "" {
		t.Errorf("the warning is still logged after the setup: %s", w)
	}

	now := time.Now().UnixMilli()
	for name, b := range map[string]*Backend{"today's": b, "the first release's": old} {
		if a := mustClaim(t, b, claimOf("j", now), store.VerdictOverlap); a.Holder != "paused by me" {
			t.Errorf("%s instance got %+v; want the pause", name, a)
		}
	}

	a.exec("TRUNCATE job, attempt")
	exerciseAll(t, b, old)
	a.exec("TRUNCATE job, attempt")
	exerciseAll(t, old, b)
	checkTables(a)
}

// Ten current instances start concurrently on a schema of the first release that is in use. No call
// fails, and one of the ten upgrades the schema.
func TestUpgradeUnderLoad(t *testing.T) {
	for range 3 {
		set := testSettings(t)
		a := createRevision1(t, set)

		ctx, stop := context.WithCancel(t.Context())
		var load, starts sync.WaitGroup
		for worker := range 4 {
			noCreate := set
			noCreate.noCreate = true
			b := openFirst(t, noCreate)
			load.Go(func() {
				job := fmt.Sprint("j", worker)
				for slot := time.Now().UnixMilli(); ctx.Err() == nil; slot++ {
					won := mustClaim(t, b, raceClaim(job, slot), store.VerdictWon)
					mustRenew(t, b, store.HeartbeatRequest{Job: job, Slot: slot, Token: won.Token, Lease: time.Minute})
					if u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{job}}); err != nil || len(u.Runs) != 1 {
						t.Errorf("unfinished: %+v, %v", u, err)
					}
					mustFinish(t, b, store.FinishRequest{Job: job, Slot: slot, Token: won.Token, Outcome: store.OutcomeSuccess}, true)
				}
			})
		}

		for range 10 {
			starts.Go(func() {
				if w := behindWarning(open(t, set)); w != "" {
					t.Errorf("the schema was not upgraded: %s", w)
				}
			})
		}
		starts.Wait()
		stop()
		load.Wait()

		got := get[string](a, "SELECT string_agg(key || ' ' || value, ', ' ORDER BY key) FROM meta")
		if want := fmt.Sprint("format 1, revision ", len(revisions)); got != want {
			t.Errorf("meta holds %q, want %q", got, want)
		}
		checkTables(a)
	}
}

// While a long reader such as a dump holds the tables, an instance starts without upgrading, and
// the calls of other instances continue.
func TestUpgradeYieldsToLongReader(t *testing.T) {
	set := testSettings(t)
	a := createRevision1(t, set)
	dump, err := a.pool.Begin(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer dump.Rollback(context.Background())
	if _, err := dump.Exec(t.Context(), "LOCK TABLE job, attempt IN ACCESS SHARE MODE"); err != nil {
		testerr.Fatal(t, err)
	}

	b := open(t, set)
	if w := behindWarning(b); !strings.Contains(w, "lock") {
		t.Errorf("the warning is %q; want it to mention the lock", w)
	}
	exerciseAll(t, b, b)

	if err := dump.Rollback(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	if w := behindWarning(open(t, set)); w != "" {
		t.Errorf("afterwards: %s", w)
	}
}

// pg_restore --clean replaces the objects in the backup but leaves newer functions in place. The
// upgrade must still succeed.
func TestRestoredOverLaterFunctions(t *testing.T) {
	set := testSettings(t)
	running := open(t, set)
	a := newAdmin(t, set)

	a.exec("DROP TABLE meta, job, attempt; DROP FUNCTION "+strings.Join(requiredFunctions(1), ", "), pgx.QueryExecModeSimpleProtocol)
	a.exec(firstSchema(t, sqlTemplates{set.schema, storeNow}), pgx.QueryExecModeSimpleProtocol)
	runOfAll(t, running, 2*minBulkItems, time.Now().UnixMilli(), 3, func(do func()) { do() })
	if w := behindWarning(open(t, set)); w != "" {
		t.Errorf("the schema was not upgraded: %s", w)
	}
}

// A backup from before the upgrade is restored while instances run. They continue on the old
// revision, and upgrade it if their role may.
func TestRestoredBackup(t *testing.T) {
	set := testSettings(t)
	owner := open(t, set)
	a := newAdmin(t, set)
	role := a.role()
	grant := func() {
		a.exec(sqlTemplates{set.schema, storeNow}.grants(role), pgx.QueryExecModeSimpleProtocol)
	}
	grant()
	unprivileged := open(t, set.as(t, role))

	for _, test := range []struct {
		name   string
		b      *Backend
		behind bool
	}{{"whose role may not", unprivileged, true}, {"whose role may", owner, false}} {
		a.exec("TRUNCATE job, attempt")
		exerciseAll(t, test.b, test.b)

		a.exec("DROP SCHEMA "+quoteName(set.schema)+" CASCADE", pgx.QueryExecModeSimpleProtocol)
		createRevision1(t, set)
		grant()
		exerciseAll(t, test.b, test.b)
		if got := test.b.schema.Load().outdatedReason != ""; got != test.behind {
			t.Errorf("instance %s: schema is outdated: %v", test.name, got)
		}
	}
}
