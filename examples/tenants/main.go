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

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/storekit"
)

var timing = core.Timing{CatchUp: 8 * time.Hour}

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
	scheduler, err := core.New(plugin, core.Options{Timing: timing})
	if err != nil {
		return err
	}
	var polling sync.WaitGroup
	defer polling.Wait()
	polling.Go(func() { poll(ctx, scheduler, postgresTable{pool}, interval, slog.Default()) })
	return scheduler.Run(ctx)
}

const prefix = "schedule/"

// poll applies the table to the scheduler until ctx is done. It logs each problem once, and again
// only if the problem has disappeared in between.
func poll(ctx context.Context, s *core.Scheduler, t table, interval time.Duration, log *slog.Logger) {
	var logged map[string]bool
	for ctx.Err() == nil {
		if rows, err := t.loadRows(ctx); err == nil {
			current := map[string]bool{}
			for _, err := range syncJobs(s, t, rows) {
				if current[err.Error()] = true; !logged[err.Error()] && ctx.Err() == nil {
					log.Error("cannot apply a schedule", "error", err)
				}
			}
			logged = current
		} else if ctx.Err() == nil { // keep the current jobs, because an empty list would remove them all
			log.Error("cannot read the schedules", "error", err)
		}
		select {
		case <-time.After(interval):
		case <-ctx.Done():
		}
	}
}

// syncJobs makes the scheduler's jobs equal to the rows, and returns an error for each bad row.
func syncJobs(s *core.Scheduler, t table, rows []row) (errs []error) {
	jobs := []core.Job{cleanupJob(s)}
	for _, r := range rows {
		if job, err := r.job(); err != nil {
			errs = append(errs, fmt.Errorf("row %d: %w", r.ID, err))
		} else {
			job.Handler = deliver(t, r.ID)
			jobs = append(jobs, job)
		}
	}
	err := s.Sync(prefix, jobs)
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return append(errs, joined.Unwrap()...)
	} else if err != nil {
		return append(errs, err)
	}
	return errs
}

// job returns the row's job, without a handler.
func (r row) job() (core.Job, error) {
	if r.Err != nil {
		return core.Job{}, r.Err
	}
	if r.RemindAt != nil {
		// A moved reminder is a new job, so a run at its old time cannot supersede an earlier new time.
		name := fmt.Sprintf("%s%d/%d", prefix, r.ID, r.RemindAt.UnixMilli())
		return core.Job{Name: name, Schedule: core.At(*r.RemindAt)}, nil
	}
	schedule, err := core.ParseSchedule(r.Schedule, time.UTC)
	return core.Job{Name: fmt.Sprint(prefix, r.ID), Schedule: schedule, Start: r.StartsAt}, err
}

// deliver returns the handler of a row. The handler reads the row again, because this replica may
// not have seen yet that the row was changed or deleted. It retries for 30 to 60 minutes, because a
// failed run is not repeated.
func deliver(t table, id int64) core.Handler {
	return core.Retry(20, time.Second, func(ctx context.Context, run core.Run) error {
		r, found, err := t.loadRow(ctx, id)
		if err != nil || !found {
			return err
		}
		job, err := r.job()
		if err != nil || job.Name != run.Job {
			return core.Permanent(err)
		}
		slot := run.ScheduledAt
		if isDue := job.Schedule.Prev(slot).Equal(slot) && !slot.Before(job.Start); !isDue && !run.Manual {
			return nil
		}
		return t.send(ctx, r, slot)
	})
}

// cleanupJob returns the job that forgets the jobs that have left the table, and deletes them a day
// later. It is passed to Sync with the rows, so a replica that has not read the table cannot run it.
func cleanupJob(s *core.Scheduler) core.Job {
	return core.Job{Name: prefix + "cleanup", Schedule: core.Every(24 * time.Hour), Handler: func(ctx context.Context, _ core.Run) error {
		_, forgetErr := s.ForgetRemoved(ctx, prefix)
		_, pruneErr := s.Prune(ctx, prefix, 12*time.Hour)
		return errors.Join(forgetErr, pruneErr)
	}}
}
