package postgresstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// revisions are the steps that made the schema what it is, by file. A later
// version appends one; it never removes what an earlier version uses, nor changes how
// that is called, or it raises the format. A function that a later step makes anew is made
// there only. Steps after the first replace what they find: to restore a backup removes no
// function that the backup does not know.
var revisions = [][]string{
	{"1/tables", "1/trim", "1/heartbeat"},
	{"lock", "2/tables", "2/trim", "2/finish", "2/pause"},
	{"lock", "3/tables", "3/claim", "3/unfinished", "3/rights"},
	{"4/batches"},
	{"4/batches", "5/begin", "5/claim", "5/finish", "3/rights"},
}

// functionNames are the functions that this version calls. Those of the first revision, and
// of the second and third, are enough.
var functionNames = []string{
	"begin_v1", "trim_v1", "claim_v1", "heartbeat_v1", "finish_v1", "unfinished_v1",
	"claim_v2", "trim_by_token_v2", "unfinished_v2", "pause_v2",
	"claim_v4", "finish_v4", "claim_v5", "finish_v5",
}

const (
	firstFunctions  = 6
	secondFunctions = 10
)

const (
	// setUpLock is the advisory lock under which a database is set up: "anarchon"
	// in ASCII.
	setUpLock = 0x616e617263686f6e
	// setUpTimeout bounds a set-up, the wait for others who do it included.
	setUpTimeout = 20 * time.Second
)

// beginSetUp begins the transaction of a set-up, whatever the defaults are: it
// waits for others who set up, and its commit outlasts a crash.
var beginSetUp = fmt.Sprintf(`BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL idle_in_transaction_session_timeout = 0;
SET LOCAL statement_timeout = 0;
SET LOCAL lock_timeout = 0;
SET LOCAL synchronous_commit = on;
SELECT pg_advisory_xact_lock(%d);
`, int64(setUpLock))

// errNoSchema completes a sentence whose subject is the schema.
var errNoSchema = errors.New("is not set up for this version, and create=false forbids to do it; look for a slip in url and schema, or start the service that makes it")

// prepare checks the server and the schema, and makes what is missing of it if create allows
// that. Who may not add to an earlier revision, or can't while somebody reads the tables all
// the time, works with what is there.
func (f *inspection) prepare(ctx context.Context, create bool) error {
	if err := f.readFacts(ctx); err != nil {
		return err
	}
	if err := f.readStandbys(ctx); err != nil {
		return err
	}
	switch err := f.checkServer(); {
	case err != nil:
		return err
	case slices.Contains(f.tables, "meta"):
	case create:
		return f.build(ctx)
	default:
		return fmt.Errorf("schema %q %w", f.schema, errNoSchema)
	}
	if err := f.checkRights(ctx); err != nil {
		return err
	}
	switch err := f.readRevision(ctx); {
	case err != nil:
		return err
	case f.revision >= len(revisions):
		return f.checkWhole(ctx, functionNames)
	case !create:
		f.behind = "create=false forbids to bring it up to date"
	case !f.mayUpgrade:
		f.behind = fmt.Sprintf("role %q, which does not own it, can't bring it up to date", f.role)
	default:
		if err = f.build(ctx); sqlState(err) == "" {
			return err // done, or the connection broke
		}
		f.behind = fmt.Sprintf("bringing it up to date failed (%v)", err)
	}
	if f.revision > 1 {
		return f.checkWhole(ctx, functionNames[:secondFunctions])
	}
	return f.checkWhole(ctx, functionNames[:firstFunctions])
}

// build makes the schema, or brings it to the newest revision, in one
// transaction, and reads the facts anew. Of those who come at once one does it, the others
// wait.
func (f *inspection) build(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, setUpTimeout)
	defer cancel()
	err := pgx.BeginTxFunc(ctx, f.conn, pgx.TxOptions{BeginQuery: beginSetUp}, func(pgx.Tx) error {
		err := f.readFacts(ctx) // another may have done it meanwhile
		if err == nil && slices.Contains(f.tables, "meta") {
			err = f.readRevision(ctx)
		}
		if err == nil && f.revision < len(revisions) {
			_, err = f.conn.PgConn().Exec(ctx, f.setUp()).ReadAll()
		}
		return err
	})
	switch sqlState(err) {
	case noPrivilege:
		return fmt.Errorf("%w: set-up: %w; %s", store.ErrNotApplied, err, f.needsToSetUp(f.schema))
	case "42P07", "42723", "42710":
		return fmt.Errorf("%w: set-up: schema %q records no format, but %w: tables or functions of another program, or the remains of a damaged set-up, are in the way; name another schema, or restore it from a backup", store.ErrNotApplied, f.schema, err)
	}
	if err != nil {
		return err
	}
	f.revision = len(revisions)
	if err := f.readFacts(ctx); err != nil {
		return err
	}
	return f.checkRights(ctx) // another plugin's role may have made it
}

// needsToSetUp says which right a role lacks that can't make the schema.
func (f *facts) needsToSetUp(schema string) string {
	remedy := fmt.Sprintf("GRANT CREATE ON DATABASE %s TO %s", quoteName(f.database), quoteName(f.role))
	if f.hasSchema {
		remedy = fmt.Sprintf("GRANT CREATE, USAGE ON SCHEMA %s TO %s", quoteName(schema), quoteName(f.role))
	}
	return fmt.Sprintf("role %q may not set schema %q up: have it set up by its owner (anarchon store setup postgres), or %s", f.role, schema, remedy)
}

// checkWhole names the tables and functions that are missing although the
// schema says that they were made.
func (f *inspection) checkWhole(ctx context.Context, names []string) error {
	missing := slices.DeleteFunc(slices.Clone(tableNames), func(name string) bool { return slices.Contains(f.tables, name) })
	functions, err := f.lacking(ctx, "missing_functions", names)
	if missing = append(missing, functions...); err != nil || len(missing) == 0 {
		return err
	}
	return fmt.Errorf("schema %q lacks %s: someone removed them, or a backup was restored half; restore the schema from a backup", f.schema, strings.Join(missing, ", "))
}

// readRevision reads what the meta table says. A newer format than this
// version's, and what is none, are errors.
func (f *inspection) readRevision(ctx context.Context) error {
	values := map[string]string{}
	var key, value string
	rows, _ := f.conn.Query(ctx, "SELECT key, value FROM "+quoteName(f.schema)+".meta WHERE key IN ('format', 'revision')")
	_, err := pgx.ForEachRow(rows, []any{&key, &value}, func() error { values[key] = value; return nil })
	if sqlState(err) == noColumn {
		err = fmt.Errorf("table %s.meta is another program's: %w; name another schema", quoteName(f.schema), err)
	}
	if err != nil {
		return err
	}
	numbers := map[string]int{}
	for _, key := range []string{"format", "revision"} { // in this order: of two faults always the same is named
		if numbers[key], err = strconv.Atoi(values[key]); err != nil || numbers[key] < 1 {
			return fmt.Errorf("table %s.meta records %s %.40q; it must be a number from 1: restore the schema from a backup", quoteName(f.schema), key, values[key])
		}
	}
	if numbers["format"] > Format {
		return fmt.Errorf("%w: schema %q has format %d, plugin postgres %s knows 1 to %d; upgrade this instance", store.ErrStoreFormat, f.schema, numbers["format"], Version, Format)
	}
	f.revision = numbers["revision"]
	return nil
}

// setUp is the SQL that makes a schema, or brings one of any revision up to date. To one
// that is, it does nothing.
func (t texts) setUp() string {
	var b strings.Builder
	b.WriteString(t.file("setup"))
	for i, files := range revisions {
		fmt.Fprintf(&b, "\nIF have < %d THEN\n\n", i+1)
		for _, name := range files {
			b.WriteString(t.file(name) + "\n")
		}
		fmt.Fprintf(&b, "INSERT INTO %s.meta (key, value) VALUES ('format', '%d'), ('revision', '%d')\nON CONFLICT (key) DO UPDATE SET value = excluded.value;\nEND IF;\n",
			quoteName(t.schema), Format, i+1)
	}
	b.WriteString("END\n$setup$;\n")
	return b.String()
}

// SetupSQL returns a script for psql that makes a schema, or brings one of an earlier
// version up to date, in one transaction, and, if role is not empty, lets that role use it; else the grants
// are a comment. Who runs it owns the schema. An error is a [store.InvalidError].
func SetupSQL(schema, role string) (string, error) {
	grants, err := GrantsSQL(schema, cmp.Or(role, "NAME"))
	if err != nil {
		return "", err
	}
	t := texts{schema, storeNow}
	script := fmt.Sprintf("-- Schema %s of anarchon's plugin postgres %s, format %d.\n\n", quoteName(schema), Version, Format) + beginSetUp + "\n" + t.setUp()
	if role == "" {
		grants = "-- What a role that does not own the schema needs:\n-- " +
			strings.ReplaceAll(strings.TrimSpace(grants), "\n", "\n-- ") + "\n"
	}
	return script + "\n" + grants + "\nCOMMIT;\n", nil
}

// Setup connects as the options say and makes the schema, or brings it to this
// version's revision; if role is not empty, it lets that role use it. What is
// there already is kept; a newer format is [store.ErrStoreFormat].
func Setup(ctx context.Context, cfg storekit.Config, role string) error {
	set, err := readSettings(cfg)
	if err == nil && role != "" {
		err = checkRole(role)
	}
	if err != nil {
		return err
	}
	if set.guard, err = guardHosts(ctx, set, slog.New(slog.DiscardHandler)); err != nil {
		return err
	}
	pool, err := newPool(set, 1, 0)
	if err != nil {
		return errs.NotApplied("start", err)
	}
	defer pool.Close()
	found, err := (&Backend{set: set, now: storeNow}).inspect(ctx, pool, true)
	if err == nil && found.behind {
		err = fmt.Errorf("schema %q is of an earlier version, and %s", set.schema, found.why)
	}
	if err == nil && role != "" {
		_, err = pool.Exec(ctx, texts{schema: set.schema}.grants(role)) // without arguments it takes several statements
	}
	return errs.NotApplied("set-up", err)
}
