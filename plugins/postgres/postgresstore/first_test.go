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
)

// firstSchema is the SQL by which the first release makes what is in a schema.
// testdata/first has the functions that were replaced since.
func firstSchema(t testing.TB, text texts) string {
	t.Helper()
	return earlier(t, text, "testdata/first/", "sql/1/", "tables", "begin", "trim", "claim", "heartbeat", "finish", "unfinished") +
		fmt.Sprintf("INSERT INTO %s.meta VALUES ('format', '1'), ('revision', '1');\n", quoteName(text.schema))
}

// earlier is the SQL of files that lie in one of two directories: what was replaced since
// is in the first.
func earlier(t testing.TB, text texts, replaced, kept string, names ...string) string {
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

// makeFirst makes a schema as the first release does, and returns who owns it.
func makeFirst(t testing.TB, set settings) *admin {
	t.Helper()
	a := newAdmin(t, set)
	a.exec("CREATE SCHEMA "+quoteName(set.schema), pgx.QueryExecModeSimpleProtocol)
	a.exec(firstSchema(t, texts{set.schema, storeNow}), pgx.QueryExecModeSimpleProtocol)
	return a
}

// openFirst opens a backend that calls what an instance of the first release calls,
// whatever the schema has by now.
func openFirst(t testing.TB, set settings, change ...func(*Backend)) *Backend {
	t.Helper()
	b := open(t, set, change...)
	b.schema.Store(&schema{sql: texts{set.schema, b.now}.statements(1), behind: true, first: true, at: time.Now().Add(24 * time.Hour)})
	return b
}

// firstGrants are those that the first release's page has.
const firstGrants = `
	REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA %[1]s FROM PUBLIC;
	GRANT USAGE ON SCHEMA %[1]s TO %[2]s;
	GRANT SELECT ON %[1]s.meta TO %[2]s;
	GRANT SELECT, INSERT, UPDATE ON %[1]s.job TO %[2]s;
	GRANT SELECT, INSERT, UPDATE, DELETE ON %[1]s.attempt TO %[2]s;
	GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA %[1]s TO %[2]s;
	ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;`

func behindWarning(b *Backend) string {
	w := b.schema.Load().about.Warnings
	i := slices.IndexFunc(w, func(w string) bool { return strings.Contains(w, "anarchon store setup postgres") })
	if i < 0 {
		return ""
	}
	return w[i]
}

// TestFirstReleasesRights: with the rights that the first release asks for, all works as it
// did, and a warning says how to get the rest. When the owner has run that, it is there,
// without a restart and without another grant; instances of the first release go on.
func TestFirstReleasesRights(t *testing.T) {
	set := testSettings(t)
	a := makeFirst(t, set)
	role := a.role()
	a.exec(fmt.Sprintf(firstGrants, quoteName(set.schema), quoteName(role)), pgx.QueryExecModeSimpleProtocol)
	defer a.exec("ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO PUBLIC")
	mine := set.as(t, role)
	b, old := open(t, mine), openFirst(t, mine)
	if w := behindWarning(b); !strings.Contains(w, "does not own it") {
		t.Errorf("the warning is %q; want it to say who can't, and the command", w)
	}
	daily(t, b, old)
	jobs, err := b.Jobs(t.Context(), store.JobsRequest{Limit: 10})
	if err != nil || len(jobs.Jobs) != 1 || jobs.Jobs[0].Last.Status != store.StatusFailed || jobs.Jobs[0].Unfinished {
		t.Errorf("jobs: %+v, %v; want the one that ran", jobs, err)
	}
	pause := store.PauseRequest{Job: "j", Until: store.Forever, By: "me"}
	if _, err := b.Pause(t.Context(), pause); !errors.Is(err, store.ErrUnsupported) || !strings.Contains(err.Error(), "anarchon store setup postgres") {
		t.Errorf("pause: %v; want it not supported, and the command", err)
	}

	script, err := SetupSQL(set.schema, "")
	if err != nil {
		t.Fatal(err)
	}
	a.exec(script, pgx.QueryExecModeSimpleProtocol)
	if p, err := b.Pause(t.Context(), pause); err != nil || !p.Pause.Stands(p.Now) {
		t.Fatalf("pause after the set-up: %+v, %v", p, err)
	}
	if w := behindWarning(b); w != "" {
		t.Errorf("after the set-up it still warns: %s", w)
	}
	now := time.Now().UnixMilli()
	for who, b := range map[string]*Backend{"today's": b, "the first release's": old} {
		if a := mustClaim(t, b, claimOf("j", now), store.VerdictOverlap); a.Holder != "paused by me" {
			t.Errorf("%s instance is told %+v; want the pause", who, a)
		}
	}
	a.exec("TRUNCATE job, attempt")
	daily(t, b, old)
	a.exec("TRUNCATE job, attempt")
	daily(t, old, b)
	checkTables(a)
}

// TestUpgradeUnderLoad: ten instances of today start at once on a schema of the first
// release while others work on it; no call fails, and one of the ten upgrades it.
func TestUpgradeUnderLoad(t *testing.T) {
	for range 3 {
		set := testSettings(t)
		a := makeFirst(t, set)
		ctx, stop := context.WithCancel(t.Context())
		var load, starts sync.WaitGroup
		for worker := range 4 {
			look := set
			look.noCreate = true
			b := openFirst(t, look)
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
					t.Errorf("it was not upgraded: %s", w)
				}
			})
		}
		starts.Wait()
		stop()
		load.Wait()
		if got := get[string](a, "SELECT string_agg(key || ' ' || value, ', ' ORDER BY key) FROM meta"); got != "format 1, revision 5" {
			t.Errorf("meta holds %q", got)
		}
		checkTables(a)
	}
}

// TestUpgradeWaitsForNobody: while somebody reads the tables for long, as a dump does, an
// instance starts on the schema as it is, and the calls of others go on.
func TestUpgradeWaitsForNobody(t *testing.T) {
	set := testSettings(t)
	a := makeFirst(t, set)
	dump, err := a.pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer dump.Rollback(context.Background())
	if _, err := dump.Exec(t.Context(), "LOCK TABLE job, attempt IN ACCESS SHARE MODE"); err != nil {
		t.Fatal(err)
	}
	b := open(t, set)
	if w := behindWarning(b); !strings.Contains(w, "lock") {
		t.Errorf("the warning is %q; want it to say what was in the way", w)
	}
	daily(t, b, b)
	if err := dump.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	if w := behindWarning(open(t, set)); w != "" {
		t.Errorf("afterwards: %s", w)
	}
}

// TestRestoredOverLaterFunctions: pg_restore --clean replaces what the backup has, and leaves
// the functions that came later. The schema is brought up to date all the same.
func TestRestoredOverLaterFunctions(t *testing.T) {
	set := testSettings(t)
	running := open(t, set)
	a := newAdmin(t, set)
	a.exec("DROP TABLE meta, job, attempt; DROP FUNCTION "+strings.Join(functionNames[:firstFunctions], ", "), pgx.QueryExecModeSimpleProtocol)
	a.exec(firstSchema(t, texts{set.schema, storeNow}), pgx.QueryExecModeSimpleProtocol)
	runOfAll(t, running, 2*fewest, time.Now().UnixMilli(), 3, func(do func()) { do() })
	if w := behindWarning(open(t, set)); w != "" {
		t.Errorf("it was not upgraded: %s", w)
	}
}

// TestRestoredBackup: a backup from before the upgrade is restored while instances run.
// They go on with what it has, and bring it up to date where they may.
func TestRestoredBackup(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)
	role := a.role()
	grant := func() {
		a.exec(texts{set.schema, storeNow}.grants(role), pgx.QueryExecModeSimpleProtocol)
	}
	grant()
	may, mayNot := b, open(t, set.as(t, role))
	for _, test := range []struct {
		name   string
		b      *Backend
		behind bool
	}{{"whose role may not", mayNot, true}, {"whose role may", may, false}} {
		a.exec("TRUNCATE job, attempt")
		daily(t, test.b, test.b)
		a.exec("DROP SCHEMA "+quoteName(set.schema)+" CASCADE", pgx.QueryExecModeSimpleProtocol)
		makeFirst(t, set)
		grant()
		daily(t, test.b, test.b)
		if got := test.b.schema.Load().behind; got != test.behind {
			t.Errorf("an instance %s has it behind: %v", test.name, got)
		}
	}
}
