package main

import (
	"context"
	"math"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
	"github.com/robfig/cron/v3"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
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
	for i := range in.Mix.jobs() {
		schedule := must(parser.Parse("CRON_TZ=UTC " + in.cron(i)))
		newRun := func() (river.JobArgs, *river.InsertOpts) {
			return riverJob{Job: i}, nil
		}
		jobs = append(jobs, river.NewPeriodicJob(schedule, newRun, &river.PeriodicJobOpts{ID: job(i)}))
	}

	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(_ context.Context, j *river.Job[riverJob]) error {
		return in.handle(j.Args.Job, j.ScheduledAt, j.Attempt > 1)
	}))

	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Logger:       quiet,
		PeriodicJobs: jobs,
		Queues: map[string]river.QueueConfig{
			// The other schedulers have no concurrency limit.
			river.QueueDefault: {MaxWorkers: min(in.Mix.jobs(), river.QueueNumWorkersMax)},
		},
		Workers: workers,

		CompletedJobRetentionPeriod: riverRetention(in),
	})
	check(err)
	check(client.Start(ctx))

	return func() {
		client.Stop(context.WithoutCancel(ctx))
		pool.Close()
	}
}

// riverRetention returns how long River must keep its completed jobs to hold as many runs as anarchon does.
// It returns 0, which selects River's default, if no job is due.
func riverRetention(in *instance) time.Duration {
	var runsPerSecond float64
	for _, set := range in.Mix {
		if set.Period > 0 {
			runsPerSecond += float64(set.Jobs) / set.Period.Seconds()
		}
	}

	if runsPerSecond == 0 {
		return 0
	}
	return time.Duration(math.Round(float64(in.Mix.jobs()*in.HistorySize)/runsPerSecond)) * time.Second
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

// fillRiver fills River's table with the completed jobs of its retention period.
func fillRiver(ctx context.Context, in instance) error {
	retention := riverRetention(&in)
	runsKept := func(h rig.History, job int) int {
		switch {
		case retention == 0:
			return in.HistorySize
		case in.period(job) == 0:
			return 0
		}
		return int(math.Ceil(float64(retention-time.Since(h.Latest)) / float64(h.Gap)))
	}

	return fillPostgres(ctx, in, runsKept, `
INSERT INTO river_job (kind, state, attempt, max_attempts, created_at, scheduled_at, attempted_at, finalized_at, attempted_by, args, metadata)
SELECT 'job', 'completed', 1, 25, at, at, at, at, '{an-earlier-instance}',
    jsonb_build_object('Job', job), jsonb_build_object('periodic', true, 'river:periodic_job_id', name)
FROM past ORDER BY at, job`)
}
