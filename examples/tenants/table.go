package main

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// row is a row of the table schedules.
type row struct {
	ID                        int64
	Tenant, Message, Schedule string
	RemindAt                  *time.Time
	StartsAt                  time.Time
}

// table is the service's own data. Tests replace it, so that they can run in virtual time.
type table interface {
	loadRows(ctx context.Context) ([]row, error)
	loadRow(ctx context.Context, id int64) (r row, found bool, err error)
	send(ctx context.Context, r row, slot time.Time) error
}

type postgresTable struct{ pool *pgxpool.Pool }

const selectRows = `SELECT id, tenant, message, coalesce(schedule, ''), remind_at, starts_at FROM schedules `

// loadRows omits the reminders that are well past CatchUp, so that Sync removes their jobs.
func (t postgresTable) loadRows(ctx context.Context) ([]row, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	rows, _ := t.pool.Query(ctx, selectRows+`WHERE remind_at IS NULL OR remind_at > now() - interval '1 day'`)
	return pgx.CollectRows(rows, pgx.RowToStructByPos[row]) // also returns the error of Query
}

func (t postgresTable) loadRow(ctx context.Context, id int64) (row, bool, error) {
	rows, _ := t.pool.Query(ctx, selectRows+`WHERE id = $1`, id)
	r, err := pgx.CollectOneRow(rows, pgx.RowToStructByPos[row])
	if errors.Is(err, pgx.ErrNoRows) {
		return row{}, false, nil
	}
	return r, err == nil, err
}

// send stands in for sending the message.
func (t postgresTable) send(ctx context.Context, r row, slot time.Time) error {
	_, err := t.pool.Exec(ctx, `INSERT INTO deliveries VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING`, r.ID, slot, r.Tenant, r.Message)
	return err
}
