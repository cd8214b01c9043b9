package sqlitestore

import (
	"database/sql"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

// These patterns match the steps that EXPLAIN QUERY PLAN prints.
var (
	// A Bloom filter on a table and an automatic index are each built by a scan.
	readStep = regexp.MustCompile(`^(?:SCAN|SEARCH|BLOOM FILTER ON) (\S+)`)
	// The namespace alone is no key, because most files have only one.
	keyedStep = regexp.MustCompile(`^SEARCH \S+ USING (INTEGER PRIMARY KEY|PRIMARY KEY|(COVERING )?INDEX \S+) ` +
		`\((rowid=|job=|claim=|namespace=\? AND (name|key)[=>])`)
	tablelessStep = regexp.MustCompile(`^SCAN (CONSTANT ROW|\S+ VIRTUAL TABLE)`)
	subqueryStep  = regexp.MustCompile(`^(?:CO-ROUTINE|MATERIALIZE) (\S+)`)
)

// allowedScans lists the steps that may read a table without a key.
var allowedScans = []struct {
	statement    string
	step         string // a part of the step; "" for every step
	afterAnalyze bool   // allowed only if the file has statistics
}{
	// This index holds only the unfinished runs.
	{statement: "unfinished", step: "SCAN a USING INDEX anarchon_unfinished"},

	// The empty namespace holds only the jobs that are being pruned.
	{statement: "prune_attempts", step: "(namespace=?)"},
	{statement: "prune_rows", step: "(namespace=?)"},

	// Remove deletes a whole namespace.
	{statement: "remove", step: "(namespace=?)"},
	{statement: "remove", afterAnalyze: true},

	// If ANALYZE saw only a few jobs, these steps read all jobs, which takes under a millisecond for
	// 10,000. The first runs once for each pruned job, and the second only for a repeated claim.
	{statement: "prune_rows", step: "SCAN anarchon_job", afterAnalyze: true},
	{statement: "job", step: "SEARCH o ", afterAnalyze: true},
}

// TestQueryPlans checks that no statement about known jobs reads a whole table. The plans depend on
// the version of SQLite that a driver bundles, and on the statistics of ANALYZE, which an
// application that shares the file may have run when the store was still small.
func TestQueryPlans(t *testing.T) {
	t.Run("without statistics", func(t *testing.T) { checkPlans(t, 1, false) })
	t.Run("analyzed with 1 job", func(t *testing.T) { checkPlans(t, 1, true) })
	t.Run("analyzed with 50 jobs", func(t *testing.T) { checkPlans(t, 50, true) })

	// A build links only one driver, so the build with cgo repeats the test in the other build.
	if driver.Linked == driver.Modernc {
		return
	}
	thisTest := "-run=^" + t.Name() + "$"
	t.Run("modernc", func(t *testing.T) {
		if testing.Short() {
			t.Skip("compiles the other driver")
		}
		tier.Slow(t, "compiles the other driver")

		cmd := exec.CommandContext(t.Context(), "go", "test", "-tags=anarchon_modernc", "-count=1", thisTest, ".")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", cmd, err, out)
		}
	})
}

func checkPlans(t *testing.T, jobs int, analyze bool) {
	set := fastSettings(t)
	c := newClock(t, set.path, noon)
	b := open(t, set, c.use)
	for i := range jobs {
		job := fmt.Sprint("job", i)
		retire(t, b, c, job)
		mustClaim(t, b, claimOf(job, c.now), store.VerdictWon)
	}
	if analyze {
		mustExec(t, c.db, "ANALYZE")
	}

	if len(findScans(explain(t, c.db, "SELECT * FROM anarchon_attempt"))) == 0 {
		t.Fatal("findScans misses a plain scan; adapt its patterns to the output of EXPLAIN QUERY PLAN")
	}

	version := query[string](t, c.db, "SELECT sqlite_version()")
	check := func(name, text string) {
		plan := explain(t, c.db, text)
		for _, step := range findScans(plan) {
			if !isAllowedScan(name, step, analyze) {
				t.Errorf("%s: SQLite %s plans %q; want a search by key. The plan is:\n%s", name, version, step, strings.Join(plan, "\n"))
			}
		}
	}
	for _, name := range slices.Concat(writeStatements, readStatements) {
		check(name, statementText(name, storeNow))
	}
	for _, text := range removeStatements {
		check("remove", text)
	}
}

// explain returns the steps of a statement's plan.
func explain(t *testing.T, db *sql.DB, text string) (plan []string) {
	t.Helper()
	nulls := make([]any, strings.Count(text, "?")) // both drivers ignore surplus arguments
	rows, err := db.Query("EXPLAIN QUERY PLAN "+text, nulls...)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	defer rows.Close()

	for rows.Next() {
		var step string
		if err := rows.Scan(new(int), new(int), new(int), &step); err != nil {
			t.Fatal(err)
		}
		plan = append(plan, step)
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return plan
}

// findScans returns the steps of a plan that read a stored table without a key.
func findScans(plan []string) (scans []string) {
	isSubquery := map[string]bool{}
	for _, step := range plan {
		if match := subqueryStep.FindStringSubmatch(step); match != nil {
			isSubquery[match[1]] = true
		}

		match := readStep.FindStringSubmatch(step)
		readsTable := match != nil && !isSubquery[match[1]] && !tablelessStep.MatchString(step)
		if readsTable && !keyedStep.MatchString(step) {
			scans = append(scans, step)
		}
	}
	return scans
}

func isAllowedScan(statement, step string, isAnalyzed bool) bool {
	for _, allowed := range allowedScans {
		applies := allowed.statement == statement && (isAnalyzed || !allowed.afterAnalyze)
		if applies && strings.Contains(step, allowed.step) {
			return true
		}
	}
	return false
}

// A tool that regenerates a schema may turn a table's unique key into a separate index.
func TestUniqueKeyMayHaveAnyName(t *testing.T) {
	set := fastSettings(t)
	c := newClock(t, set.path, noon)
	const key = ",  -- of the schedule, as the last claim said\n    UNIQUE (namespace, name)"
	schema := sqlText("schema", "")
	if !strings.Contains(schema, key) {
		t.Fatalf("the schema lacks %q", key)
	}
	mustExec(t, c.db, strings.Replace(schema, key, "", 1)+"CREATE UNIQUE INDEX job_name ON anarchon_job (namespace, name);")

	b := open(t, set, c.use)
	mustClaim(t, b, claimOf("job", c.now), store.VerdictWon)
	if got, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(got.Runs) != 1 {
		t.Errorf("Unfinished = %+v, %v; want one run", got, err)
	}
}

// Only a claim is sent, because a failed read would also make the backend open the file again.
func TestJobTableIsRebuiltWhileRunning(t *testing.T) {
	set := fastSettings(t)
	c := newClock(t, set.path, noon)
	b := open(t, set, c.use)
	mustClaim(t, b, claimOf("before", c.now), store.VerdictWon)

	table := query[string](t, c.db, "SELECT sql FROM sqlite_schema WHERE name = 'anarchon_job'")
	table = strings.Replace(table, "UNIQUE (namespace, name)", "CHECK (1)", 1)
	mustExec(t, c.db, "BEGIN; CREATE TEMP TABLE copy AS SELECT * FROM anarchon_job; DROP TABLE anarchon_job;"+table+";"+
		"INSERT INTO anarchon_job SELECT * FROM copy; CREATE UNIQUE INDEX job_name ON anarchon_job (namespace, name); COMMIT")

	if _, err := b.Claim(t.Context(), claimOf("after", c.now)); !errors.Is(err, store.ErrNotApplied) {
		t.Fatalf("the first claim returned %v, want ErrNotApplied for the missing index", err)
	}
	mustClaim(t, b, claimOf("after", c.now), store.VerdictWon)
}
