// Command mybackend is a template for a backend: a plugin that stores a service's jobs in a
// database, here a SQLite file. It is complete and passes the conformance suite.
// docs/backends/writing-a-backend.md explains how to adapt it to your store.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/record"
)

func main() { record.Serve(Plugin) }

// Plugin describes the backend. A service embeds it with storekit.Embed(Plugin.New).
var Plugin = record.Plugin{
	Name: "mybackend", Version: "0.1.0", Open: open,
	Options: []storekit.Option{{
		Name: "path", Type: storekit.TypeString, Required: true,
		Help: "The database file, created if missing; its directory must exist and be on a local disk.",
	}},
}

// database implements record.Store, which consists of Step and Read.
type database struct{ *sql.DB }

// open opens the database and describes it. Correctness depends on two settings: _txlock=immediate
// takes the write lock when a transaction begins, and _synchronous=FULL syncs a commit to disk
// before it returns.
//
// If your store has a server, wrap the driver's error for a server that is down in
// store.ErrUnavailable, and make the server end idle transactions after a few seconds.
func open(ctx context.Context, cfg storekit.Config) (record.Store, store.Description, error) {
	d := store.Description{WriterClock: true} // SQLite reads this machine's clock; remove this for a server's clock

	mode := "_journal_mode=WAL"
	setUp := `CREATE TABLE IF NOT EXISTS anarchon (key TEXT PRIMARY KEY, data TEXT NOT NULL) STRICT, WITHOUT ROWID`
	if !cfg.Bool("create") { // commands such as anarchon doctor must not create a file or a table
		mode = "mode=rw"
		setUp = `SELECT 1 FROM anarchon LIMIT 0`
	}

	file := url.URL{Scheme: "file", Opaque: url.PathEscape(cfg.String("path"))}
	db, err := sql.Open("sqlite", file.String()+"?_txlock=immediate&_synchronous=FULL&_busy_timeout=10000&"+mode)
	if err != nil {
		return nil, d, err
	}

	_, err = db.ExecContext(ctx, setUp)
	for isBusy(err) && ctx.Err() == nil {
		_, err = db.ExecContext(ctx, setUp) // switching to WAL ignores busy_timeout, so retry
	}
	if err != nil {
		db.Close()
		_, statErr := os.Stat(cfg.String("path"))
		missing := errors.Is(statErr, os.ErrNotExist) || strings.Contains(err.Error(), "no such table")
		if missing && !cfg.Bool("create") {
			err = fmt.Errorf("%w, and create=false prevents creating it", err) // "create=false" marks a missing store
		}
		return nil, d, fmt.Errorf("opening %s: %w", cfg.String("path"), err)
	}

	err = db.QueryRowContext(ctx, `SELECT 'SQLite ' || sqlite_version()`).Scan(&d.Product)
	return database{db}, d, err
}

// isBusy reports whether err means that another connection has locked the file.
func isBusy(err error) bool {
	sqliteErr, ok := errors.AsType[*sqlite.Error](err)
	return ok && sqliteErr.Code()&0xff == sqlite3.SQLITE_BUSY
}

// Step ignores the keys to lock, because a SQLite transaction locks the whole file.
func (db database) Step(ctx context.Context, _ []string, ranges []record.Range, decide record.Decide) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() // does nothing after a commit

	found, now, err := read(ctx, tx, ranges)
	if err != nil {
		return err
	}

	write, err := decide(found, now)
	if err != nil || len(write) == 0 {
		return err
	}

	for _, r := range write {
		if len(r.Data) == 0 {
			_, err = tx.ExecContext(ctx, `DELETE FROM anarchon WHERE key = ?`, r.Key)
		} else {
			_, err = tx.ExecContext(ctx, `INSERT OR REPLACE INTO anarchon (key, data) VALUES (?, ?)`, r.Key, string(r.Data))
		}
		if err != nil {
			return err
		}
	}
	return tx.Commit()
}

func (db database) Read(ctx context.Context, ranges []record.Range) ([]record.Record, int64, error) {
	return read(ctx, db, ranges)
}

// querier is a database or a transaction.
type querier interface {
	QueryContext(context.Context, string, ...any) (*sql.Rows, error)
}

// read returns the records in the ranges and then the clock, inside or outside a transaction.
func read(ctx context.Context, on querier, ranges []record.Range) (found []record.Record, now int64, err error) {
	query := func(each func(*sql.Rows) error, text string, args ...any) error {
		rows, err := on.QueryContext(ctx, text, args...)
		if err != nil {
			return err
		}
		defer rows.Close()

		for rows.Next() {
			if err := each(rows); err != nil {
				return err
			}
		}
		return rows.Err()
	}
	scanRecord := func(rows *sql.Rows) error {
		var rec record.Record
		err := rows.Scan(&rec.Key, &rec.Data)
		found = append(found, rec)
		return err
	}

	for len(ranges) > 0 {
		text, args, covered := nextQuery(ranges)
		if err := query(scanRecord, text, args...); err != nil {
			return nil, 0, err
		}
		ranges = ranges[covered:]
	}

	scanClock := func(rows *sql.Rows) error { return rows.Scan(&now) }
	err = query(scanClock, `SELECT CAST(unixepoch('subsec') * 1000 AS INTEGER)`)
	return found, now, err
}

// maxKeys limits the parameters of one query, because some servers accept only 1,000.
const maxKeys = 500

// nextQuery returns a query for the first ranges, and the number of ranges that it covers.
//
// Consecutive single keys share a query, because a sweep reads one key for each job. No key moves
// ahead of another range, because record.Store requires the given order or one snapshot. The server
// must therefore read the keys of one query from one snapshot.
func nextQuery(ranges []record.Range) (text string, args []any, covered int) {
	var keys []any
	for _, r := range ranges {
		isSingleKey := r.To == r.From+"-"
		if !isSingleKey || len(keys) == maxKeys {
			break
		}
		keys = append(keys, r.From)
	}
	if len(keys) > 0 {
		text = `SELECT key, data FROM anarchon WHERE key IN (?` + strings.Repeat(`, ?`, len(keys)-1) + `)`
		return text, keys, len(keys)
	}

	r := ranges[0]
	text = `SELECT key, data FROM anarchon WHERE key >= ? AND key < ? ORDER BY key LIMIT ?`
	if r.Last {
		text = `SELECT key, data FROM anarchon WHERE key >= ? AND key < ? ORDER BY key DESC LIMIT ?`
	}
	return text, []any{r.From, r.To, r.Limit}, 1
}
