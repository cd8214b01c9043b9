package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/core"
)

// message is what a schedule or a reminder sends.
type message struct {
	ID           int64
	Tenant, Text string
}

// row is a row of the table schedules.
type row struct {
	message
	Schedule string
	StartsAt time.Time
}

// table is the service's own data. Tests replace it, so that they can run in virtual time.
type table interface {
	loadRows(ctx context.Context) ([]row, error)
	loadRow(ctx context.Context, id int64) (r row, found bool, err error)
	send(ctx context.Context, key string, m message) error
}

type postgresTable struct{ pool *pgxpool.Pool }

const selectRows = `SELECT id, tenant, message, schedule, starts_at FROM schedules `

func (t postgresTable) loadRows(ctx context.Context) ([]row, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	rows, _ := t.pool.Query(ctx, selectRows+`ORDER BY id`)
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

// send stands in for sending the message to a receiver that ignores a repeated key.
func (t postgresTable) send(ctx context.Context, key string, m message) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // a receiver that hangs must not block other messages
	defer cancel()
	_, err := t.pool.Exec(ctx, `INSERT INTO deliveries VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`, key, m.Tenant, m.Text)
	return err
}

// sendReminders sends the reminders that are due. A failed send is recorded in its row and fails
// the run, and a later run tries again.
func (t postgresTable) sendReminders(ctx context.Context, _ core.Run) error {
	rows, _ := t.pool.Query(ctx, `SELECT id, tenant, message FROM reminders
		WHERE sent_at IS NULL AND send_at <= now() ORDER BY send_at LIMIT 1000`)
	due, err := pgx.CollectRows(rows, pgx.RowToStructByPos[message])
	errs := []error{err}

	for _, m := range due {
		sendErr := t.send(ctx, fmt.Sprint("reminder/", m.ID), m)
		if sendErr == nil {
			_, err = t.pool.Exec(ctx, `UPDATE reminders SET sent_at = now() WHERE id = $1`, m.ID)
		} else {
			_, err = t.pool.Exec(ctx, `UPDATE reminders SET failures = failures + 1, last_error = $2,
				send_at = now() + (failures + 1) * interval '1 minute' WHERE id = $1`, m.ID, sendErr.Error())
		}
		if err != nil {
			return err
		}
		errs = append(errs, sendErr)
	}
	return errors.Join(errs...)
}
