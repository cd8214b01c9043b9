package sqlitestore

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"sync"

	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

// readers is how many recalls are read at once; more wait.
const readers = 4

// reader answers recalls on read-only connections of its own: in the
// write-ahead log's mode readers and the writer don't wait for each other. It
// is safe for concurrent use.
type reader struct {
	*source
	db *sql.DB

	mu      sync.Mutex
	recalls statements
	has     int // additions that they are for; see additions
}

// reading are the statements of recalls. Those of names stand inside jobs.sql.
var reading = []string{"unfinished", "history", "names_page", "names_given", "last_attempt"}

func (r *reader) open() (err error) {
	if r.db == nil {
		if r.db, err = sql.Open(driver.Name(), r.location.uri("mode=ro&_query_only=1"+noBusyTimeout)); err != nil {
			return err
		}
		r.db.SetMaxOpenConns(readers)
		r.db.SetMaxIdleConns(readers)
	}
	_, err = r.statements()
	return err
}

// statements returns those that suit the tables. As long as these lack additions, which
// somebody else may make at any time, it looks at them first.
func (r *reader) statements() (statements, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.has == len(additions) {
		return r.recalls, nil
	}
	has, err := countAdditions(r.db)
	if err != nil || has == r.has && r.recalls != nil {
		return r.recalls, err
	}
	all, err := prepare(r.db, reading, func(name string) string {
		text := sqlText(name, r.now)
		if strings.HasPrefix(name, "names_") {
			text = strings.Replace(sqlText("jobs", r.now), "$NAMES", text, 1)
		}
		return without(has, text)
	})
	if err == nil {
		r.recalls, r.has = all, has // those before may be in use; close ends them
	}
	return all, err
}

func (r *reader) close() error {
	if r.db == nil {
		return nil
	}
	return r.db.Close()
}

// each calls row for every row of a recall. It waits for a locked file, which SQLite tells
// before the first row. All errors are surely not applied.
func (r *reader) each(ctx context.Context, query string, args []any, row func(*sql.Rows) error) error {
	if ctx.Err() != nil {
		return overdue(ctx)
	}
	err := whileBusy(ctx, r.busy, func() error {
		if err := r.location.checkFrozen(); err != nil {
			return err
		}
		recalls, err := r.statements()
		if err != nil {
			return err
		}
		return recalls.eachRow(ctx, query, args, row)
	})
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
	}
	return errs.NotApplied("recall", err)
}
