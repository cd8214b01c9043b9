// Package pgschema holds the SQL of the PostgreSQL backend. It imports no driver, so that
// the anarchon command can print the setup script without linking one.
package pgschema

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"strings"
)

const (
	// Version is the version of the plugin, which the script names.
	Version = "0.2.0"
	// Format is the newest store format that the plugin reads and writes.
	Format = 1
	// DefaultSchema is the default of the option schema.
	DefaultSchema = "anarchon"
)

// Now is the server's clock in Unix milliseconds. It is not the time at which the
// transaction began, because the transaction may have waited for locks since.
const Now = "floor(extract(epoch FROM clock_timestamp()) * 1000)::bigint"

// Revisions are the steps that made the schema what it is, by file. A later
// version appends one; it never removes what an earlier version uses, nor changes how
// that is called, or it raises the format. A function that a later step makes anew is made
// there only. Steps after the first replace what they find: to restore a backup removes no
// function that the backup does not know.
var Revisions = [][]string{
	{"1/tables", "1/trim", "1/heartbeat"},
	{"lock", "2/tables", "2/trim", "2/finish", "2/pause"},
	{"lock", "3/tables", "3/claim", "3/unfinished", "3/rights"},
	{"4/batches"},
	{"4/batches", "5/begin", "5/claim", "5/finish", "3/rights"},
}

// setupLock is the advisory lock under which a database is set up: "anarchon" in ASCII.
const setupLock int64 = 0x616e617263686f6e

// BeginSetup begins the transaction of a setup. Whatever the server's defaults are, the
// transaction waits for concurrent setups, and its commit survives a crash.
var BeginSetup = fmt.Sprintf(`BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL idle_in_transaction_session_timeout = 0;
SET LOCAL statement_timeout = 0;
SET LOCAL lock_timeout = 0;
SET LOCAL synchronous_commit = on;
SELECT pg_advisory_xact_lock(%d);
`, setupLock)

//go:embed sql
var files embed.FS

// File returns the text of sql/NAME.sql, with its placeholders.
func File(name string) string {
	b, err := files.ReadFile("sql/" + name + ".sql")
	if err != nil {
		panic(err) // the file is part of the program
	}
	return string(b)
}

// Fill replaces $SCHEMA with the schema as an identifier, $NAME with the schema as a
// literal, and $NOW with the expression now.
func Fill(sql, schema, now string) string {
	return strings.NewReplacer("$SCHEMA", Quote(schema), "$NAME", "'"+schema+"'", "$NOW", now).Replace(sql)
}

// Quote returns name as a quoted identifier.
func Quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// Setup returns the SQL that creates a schema or upgrades it from any revision. The SQL does
// nothing to a schema that is up to date.
func Setup(schema, now string) string {
	var b strings.Builder
	b.WriteString(Fill(File("setup"), schema, now))
	for i, names := range Revisions {
		fmt.Fprintf(&b, "\nIF have < %d THEN\n\n", i+1)
		for _, name := range names {
			b.WriteString(Fill(File(name), schema, now) + "\n")
		}
		fmt.Fprintf(&b, "INSERT INTO %s.meta (key, value) VALUES ('format', '%d'), ('revision', '%d')\nON CONFLICT (key) DO UPDATE SET value = excluded.value;\nEND IF;\n",
			Quote(schema), Format, i+1)
	}
	b.WriteString("END\n$setup$;\n")
	return b.String()
}

// Grants returns the SQL that lets a role use the schema but not change it.
func Grants(schema, role string) string {
	return fmt.Sprintf(`GRANT USAGE ON SCHEMA %[1]s TO %[2]s;
GRANT SELECT ON %[1]s.meta TO %[2]s;
GRANT SELECT, INSERT, UPDATE ON %[1]s.job TO %[2]s;
GRANT SELECT, INSERT, UPDATE, DELETE ON %[1]s.attempt TO %[2]s;
GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA %[1]s TO %[2]s;
`, Quote(schema), Quote(role))
}

// Script returns a script for psql that runs [Setup] and [Grants] in one transaction. If role
// is empty, the grants are a comment.
func Script(schema, role string) (string, error) {
	grantee := cmp.Or(role, "NAME")
	if err := errors.Join(CheckSchema(schema), CheckRole(grantee)); err != nil {
		return "", err
	}
	grants := Grants(schema, grantee)
	if role == "" {
		grants = "-- What a role that does not own the schema needs:\n-- " +
			strings.ReplaceAll(strings.TrimSpace(grants), "\n", "\n-- ") + "\n"
	}
	heading := fmt.Sprintf("-- Schema %s of anarchon's plugin postgres %s, format %d.\n\n", Quote(schema), Version, Format)
	return heading + BeginSetup + "\n" + Setup(schema, Now) + "\n" + grants + "\nCOMMIT;\n", nil
}
