package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
)

// row is a row of the table schedules.
type row struct {
	ID                        int64
	Tenant, Message, Schedule string
	RemindAt                  *time.Time
	StartsAt                  time.Time
	Err                       error // why the row cannot be used, or nil
}

// table is the service's own data. Tests replace it, so that they can run in virtual time.
type table interface {
	loadRows(ctx context.Context) ([]row, error)
	loadRow(ctx context.Context, id int64) (r row, found bool, err error)
	send(ctx context.Context, r row, slot time.Time) error
}

type postgresTable struct{ pool *pgxpool.Pool }

const selectRows = `SELECT id, tenant, message, coalesce(schedule, ''), remind_at, starts_at FROM schedules `

// scanRow reports an infinite time in the row's Err. Scanning that value into a time.Time would fail
// the whole query, and so stop the schedules of every tenant.
func scanRow(from pgx.CollectableRow) (r row, err error) {
	var remindAt, startsAt pgtype.Timestamptz
	if err := from.Scan(&r.ID, &r.Tenant, &r.Message, &r.Schedule, &remindAt, &startsAt); err != nil {
		return row{}, err
	}
	r.StartsAt = startsAt.Time
	switch {
	case remindAt.InfinityModifier != pgtype.Finite:
		r.Err = fmt.Errorf("remind_at is %v; set a finite time", remindAt.InfinityModifier)
	case startsAt.InfinityModifier != pgtype.Finite:
		r.Err = fmt.Errorf("starts_at is %v; set a finite time", startsAt.InfinityModifier)
	case remindAt.Valid:
		r.RemindAt = &remindAt.Time
	}
	return r, nil
}

// loadRows omits the reminders that are well past CatchUp, so that Sync removes their jobs.
func (t postgresTable) loadRows(ctx context.Context) ([]row, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	rows, _ := t.pool.Query(ctx, selectRows+`WHERE remind_at IS NULL OR remind_at > now() - interval '1 day'`)
	return pgx.CollectRows(rows, scanRow) // also returns the error of Query
}

func (t postgresTable) loadRow(ctx context.Context, id int64) (row, bool, error) {
	rows, _ := t.pool.Query(ctx, selectRows+`WHERE id = $1`, id)
	r, err := pgx.CollectOneRow(rows, scanRow)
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
