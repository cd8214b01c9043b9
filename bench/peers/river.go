package main

import (
	"context"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
	"github.com/robfig/cron/v3"
)

// riverJob is a run of a job. Its slot is River's ScheduledAt, which is also right if a slow store has
// made the leader insert the run late.
type riverJob struct{ Job int }

func (riverJob) Kind() string { return "job" }

// startRiver follows "Periodic and cron jobs" in River's documentation. Every client registers all
// jobs, with schedules from robfig/cron. The elected leader inserts the jobs, and all clients
// process them. The configuration is the same for any number of clients: each client has pgx's
// default pool (see maxConnections), and enough workers to fetch all due jobs in one statement.
func startRiver(ctx context.Context, in *instance) (stop func()) {
	pool := must(pgxpool.New(ctx, postgresURL(in.Addr)))
	parser := cron.NewParser(cron.Second | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow)
	var jobs []*river.PeriodicJob
	for i := range in.Jobs {
		schedule := must(parser.Parse(in.cron(i)))
		newRun := func() (river.JobArgs, *river.InsertOpts) {
			return riverJob{Job: i}, nil
		}
		jobs = append(jobs, river.NewPeriodicJob(schedule, newRun, &river.PeriodicJobOpts{ID: job(i)}))
	}

	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(_ context.Context, j *river.Job[riverJob]) error {
		in.ran(j.Args.Job, j.ScheduledAt)
		return nil
	}))

	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Logger:       slog.New(slog.DiscardHandler),
		PeriodicJobs: jobs,
		Queues: map[string]river.QueueConfig{
			// The other schedulers have no concurrency limit.
			river.QueueDefault: {MaxWorkers: min(in.Jobs, river.QueueNumWorkersMax)},
		},
		Workers: workers,

		CompletedJobRetentionPeriod: historySize * in.Period, // keep as many runs as anarchon does
	})
	check(err)
	check(client.Start(ctx))

	return func() {
		client.Stop(context.WithoutCancel(ctx))
		pool.Close()
	}
}

// migrateRiver creates River's tables.
func migrateRiver(ctx context.Context, pool *pgxpool.Pool) error {
	migrator, err := rivermigrate.New(riverpgxv5.New(pool), nil)
	if err != nil {
		return err
	}
	_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	return err
}

// fillRiver fills River's table with completed jobs.
func fillRiver(ctx context.Context, in instance, gap time.Duration) error {
	return fillHistory(ctx, in, gap, `
INSERT INTO river_job (kind, state, attempt, max_attempts, created_at, scheduled_at, attempted_at, finalized_at, attempted_by, args, metadata)
SELECT 'job', 'completed', 1, 25, at, at, at, at, '{an-earlier-instance}',
    jsonb_build_object('Job', job), jsonb_build_object('periodic', true, 'river:periodic_job_id', name)
FROM past ORDER BY at, job`)
}
