// Command tenants runs the schedules and one-off reminders that a service's users keep in a
// PostgreSQL table. Apply schema.sql to the database in DATABASE_URL, and start any number of
// replicas.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
	_ "time/tzdata" // users can name any zone, and a container image may have no tz database

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/storekit"
)

func main() {
	url := os.Getenv("DATABASE_URL")
	if url == "" {
		log.Fatal("DATABASE_URL is not set: use a URL such as postgres://user:password@host/database")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, url, 5*time.Second); err != nil && !errors.Is(err, context.Canceled) {
		log.Fatal(err)
	}
}

// run runs one replica until ctx is done, and reads the table once per interval.
func run(ctx context.Context, url string, interval time.Duration) error {
	pool, err := pgxpool.New(ctx, url)
	if err != nil {
		return err
	}
	defer pool.Close()
	plugin, err := storekit.Open(ctx, storekit.Plugin{InProcess: postgresstore.FromPool(pool)})
	if err != nil {
		return err
	}
	defer plugin.Close()
	scheduler, err := core.New(plugin, core.Options{Timing: core.Timing{CatchUp: 8 * time.Hour}})
	if err != nil {
		return err
	}
	var polling sync.WaitGroup
	defer polling.Wait()
	polling.Go(func() { poll(ctx, scheduler, pool, interval) })
	return scheduler.Run(ctx)
}

// poll applies the table to the scheduler until ctx is done.
func poll(ctx context.Context, s *core.Scheduler, pool *pgxpool.Pool, interval time.Duration) {
	for ctx.Err() == nil {
		if err := syncJobs(ctx, s, pool); err != nil && ctx.Err() == nil {
			slog.Error("cannot apply all schedules", "error", err)
		}
		select {
		case <-time.After(interval):
		case <-ctx.Done():
		}
	}
}

// syncJobs makes the scheduler's jobs equal to the rows of the table.
func syncJobs(ctx context.Context, s *core.Scheduler, pool *pgxpool.Pool) error {
	rows, err := loadRows(ctx, pool)
	if err != nil {
		return err // keep the current jobs, because an empty list would remove them all
	}
	jobs, errs := make([]core.Job, len(rows)), make([]error, len(rows))
	for i, r := range rows {
		jobs[i] = core.Job{Name: fmt.Sprint("schedule/", r.ID), Handler: r.deliver(pool)}
		if r.RemindAt != nil {
			jobs[i].Schedule = core.At(*r.RemindAt)
		} else {
			jobs[i].Start = r.StartsAt
			jobs[i].Schedule, errs[i] = core.ParseSchedule(r.Schedule, time.UTC)
		}
	}
	return errors.Join(append(errs, s.Sync("schedule/", jobs))...)
}

// row is a row of the table schedules.
type row struct {
	ID                        int64
	Tenant, Message, Schedule string
	RemindAt                  *time.Time
	StartsAt                  time.Time
}

// loadRows omits the reminders that are well past CatchUp, so that Sync removes their jobs.
func loadRows(ctx context.Context, pool *pgxpool.Pool) ([]row, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	rows, _ := pool.Query(ctx, `SELECT id, tenant, message, coalesce(schedule, ''), remind_at, starts_at
		FROM schedules WHERE remind_at IS NULL OR remind_at > now() - interval '1 day'`)
	return pgx.CollectRows(rows, pgx.RowToStructByPos[row]) // also returns the error of Query
}

// deliver returns the row's handler, which stands in for sending the message.
func (r row) deliver(pool *pgxpool.Pool) core.Handler {
	return func(ctx context.Context, run core.Run) error {
		_, err := pool.Exec(ctx, `INSERT INTO deliveries VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING`,
			r.ID, run.ScheduledAt, r.Tenant, r.Message)
		return err
	}
}
