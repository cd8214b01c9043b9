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

// riverJob is a run of a job.
type riverJob struct {
	Job  int
	Slot time.Time
}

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
		jobs = append(jobs, river.NewPeriodicJob(schedule, func() (river.JobArgs, *river.InsertOpts) { return riverJob{i, in.slot()}, nil }, &river.PeriodicJobOpts{ID: job(i)}))
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(_ context.Context, j *river.Job[riverJob]) error {
		in.ran(j.Args.Job, j.Args.Slot)
		return nil
	}))
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Logger:       slog.New(slog.DiscardHandler),
		PeriodicJobs: jobs,
		Queues:       map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: min(in.Jobs, river.QueueNumWorkersMax)}}, // the other schedulers have no concurrency limit
		Workers:      workers,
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
