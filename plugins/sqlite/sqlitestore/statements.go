package sqlitestore

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"strings"

	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

// In these files each parameter that a row is compared with stands in a CAST.
// SQLite compiles a statement again when the value of a bare one changes, to see
// if another plan is better, and the driver clears all values before each use:
// every call would pay for it, several times what the call costs.
//
//go:embed sql/*.sql
var sqlFiles embed.FS

// storeNow is SQLite's clock in Unix milliseconds. A half is added because the
// seconds are a float: cutting could lose a millisecond.
const storeNow = "CAST(unixepoch('subsec') * 1000 + 0.5 AS INTEGER)"

// sqlText reads an embedded file; now takes the place of $NOW.
func sqlText(name, now string) string {
	b, err := sqlFiles.ReadFile("sql/" + name + ".sql")
	if err != nil {
		panic(err) // the file is part of the program
	}
	return strings.ReplaceAll(string(b), "$NOW", now)
}

// database is a connection, or a pool of them.
type database interface {
	PrepareContext(ctx context.Context, query string) (*sql.Stmt, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// statements are prepared ones, by name.
type statements map[string]*sql.Stmt

func prepare(db database, names []string, text func(name string) string) (statements, error) {
	all := statements{}
	for _, name := range names {
		stmt, err := db.PrepareContext(context.Background(), text(name))
		if codeOf(err) == driver.Error { // SQLite does not understand our SQL
			err = fmt.Errorf("%w; the tables are not those of format %d, someone changed them: restore the file from a backup", err, Format)
		}
		if err != nil {
			return nil, errors.Join(wrap("prepare "+name, err), all.close())
		}
		all[name] = stmt
	}
	return all, nil
}

// close must come before that of a connection, which would keep the file open for them.
func (s statements) close() (err error) {
	for _, stmt := range s {
		err = errors.Join(err, stmt.Close())
	}
	return err
}

// eachRow calls row for every row of a query.
func (s statements) eachRow(ctx context.Context, name string, args []any, row func(*sql.Rows) error) (err error) {
	rows, err := s[name].QueryContext(ctx, args...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		if err := row(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}
