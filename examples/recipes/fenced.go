package recipes

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/anarchon-go/anarchon/core"
)

// reportsSchema stores the fencing token in the row that it protects.
const reportsSchema = `CREATE TABLE reports (
	job   TEXT   NOT NULL,
	slot  BIGINT NOT NULL,
	token BIGINT NOT NULL,
	body  TEXT   NOT NULL,
	PRIMARY KEY (job, slot)
)`

// saveReport writes the report of a slot, unless a later attempt has already written it. It is
// idempotent, and needs no transaction, because one statement compares the token and writes. The
// SQL works on PostgreSQL and SQLite.
func saveReport(ctx context.Context, db *sql.DB, run core.Run, body string) error {
	res, err := db.ExecContext(ctx, `
		INSERT INTO reports (job, slot, token, body) VALUES ($1, $2, $3, $4)
		ON CONFLICT (job, slot) DO UPDATE SET token = excluded.token, body = excluded.body
		WHERE reports.token <= excluded.token`, run.Job, run.Slot, int64(run.Token), body)
	if err != nil {
		return err
	}

	rows, err := res.RowsAffected()
	if err == nil && rows == 0 {
		err = fmt.Errorf("attempt %d was taken over: a later attempt has already written the report", run.Attempt)
	}
	return err
}
