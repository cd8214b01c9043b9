// Command tamper modifies the store of plugin postgres directly, for the conformance suite. See
// tamper in package conformance/subject.
package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/storekit/tamper"
)

func main() { tamper.Main(open) }

type options struct{ URL, Schema, Namespace string }

type schema struct {
	conn      *pgx.Conn
	name      string
	namespace string
}

func open(ctx context.Context, o options) (tamper.Store, error) {
	config, err := pgx.ParseConfig(o.URL)
	if err != nil {
		return nil, err
	}

	config.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol // works through PgBouncer
	config.RuntimeParams["client_encoding"] = "UTF8"
	conn, err := pgx.ConnectConfig(ctx, config)
	return schema{conn: conn, name: cmp.Or(o.Schema, "anarchon"), namespace: cmp.Or(o.Namespace, "default")}, err
}

func (s schema) Close() error { return s.conn.Close(context.Background()) }

func (s schema) Drop(ctx context.Context) error {
	_, err := s.conn.Exec(ctx, "DROP SCHEMA IF EXISTS "+pgx.Identifier{s.name}.Sanitize()+" CASCADE")
	return err
}

func (s schema) Clear(ctx context.Context) error {
	tables, err := s.tables(ctx)
	if err != nil || len(tables) == 0 {
		return err
	}

	ours := " (SELECT id FROM " + s.table("job") + " WHERE namespace = $1)"
	statements := "DELETE FROM " + s.table("attempt") + " WHERE job IN" + ours +
		"; DELETE FROM " + s.table("job") + " WHERE id IN" + ours
	if slices.Contains(tables, "control_record") { // a schema of an earlier release lacks the table
		statements += "; DELETE FROM " + s.table("control_record") + " WHERE namespace = $1"
	}

	_, err = s.conn.Exec(ctx, statements, []byte(s.namespace))
	return err
}

func (s schema) Newer(ctx context.Context) error {
	_, err := s.conn.Exec(ctx, "UPDATE "+s.table("meta")+" SET value = (value::int + 1)::text WHERE key = 'format'")
	return err
}

// Unknown adds a column with a distinct value in each row, so that the suite can check that none is
// lost.
func (s schema) Unknown(ctx context.Context) ([]string, error) {
	if _, err := s.each(ctx, "ALTER TABLE %s ADD COLUMN later uuid"); err != nil {
		return nil, err
	}
	return s.each(ctx, "UPDATE %s SET later = gen_random_uuid() RETURNING later::text")
}

// Dump returns one line for the schema, if it exists, and one for each row of each table.
func (s schema) Dump(ctx context.Context) ([]string, error) {
	lines, err := s.column(ctx, "SELECT 'schema ' || nspname FROM pg_namespace WHERE nspname = $1", s.name)
	if err != nil {
		return nil, err
	}
	rows, err := s.each(ctx, "SELECT c.relname || ' ' || t::text FROM %s t JOIN pg_class c ON c.oid = t.tableoid ORDER BY 1")
	return append(lines, rows...), err
}

// each runs statement for each table, with the table's name in place of %s, and returns all rows.
func (s schema) each(ctx context.Context, statement string) (lines []string, err error) {
	tables, err := s.tables(ctx)
	for _, table := range tables {
		rows, err := s.column(ctx, fmt.Sprintf(statement, s.table(table)))
		if err != nil {
			return nil, err
		}
		lines = append(lines, rows...)
	}
	return lines, err
}

func (s schema) table(name string) string { return pgx.Identifier{s.name, name}.Sanitize() }

func (s schema) tables(ctx context.Context) ([]string, error) {
	return s.column(ctx, "SELECT tablename::text FROM pg_tables WHERE schemaname = $1 ORDER BY 1", s.name)
}

// column returns the only column of a query.
func (s schema) column(ctx context.Context, query string, args ...any) ([]string, error) {
	rows, _ := s.conn.Query(ctx, query, args...) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowTo[string])
}
