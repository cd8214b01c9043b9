// Command river is the service of package footprint with River, configured as in bench/peers.
package main

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/robfig/cron/v3"

	"github.com/anarchon-go/anarchon/bench/footprint"
)

type jobArgs struct{ Job int }

func (jobArgs) Kind() string { return "job" }

func main() {
	ctx := context.Background()
	service := footprint.New(ctx)

	parser := cron.NewParser(cron.Second | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow)
	var jobs []*river.PeriodicJob
	for i := range footprint.Jobs {
		schedule, err := parser.Parse(service.Cron)
		footprint.Check(err)
		newRun := func() (river.JobArgs, *river.InsertOpts) { return jobArgs{Job: i}, nil }
		jobs = append(jobs, river.NewPeriodicJob(schedule, newRun, &river.PeriodicJobOpts{ID: fmt.Sprint("job-", i)}))
	}

	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(context.Context, *river.Job[jobArgs]) error { return service.Work() }))

	client, err := river.NewClient(riverpgxv5.New(service.Pool), &river.Config{
		Logger:       slog.New(slog.DiscardHandler),
		PeriodicJobs: jobs,
		Queues:       map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: footprint.Jobs}},
		Workers:      workers,
	})
	footprint.Check(err)
	footprint.Check(client.Start(ctx))

	service.Serve()
}
