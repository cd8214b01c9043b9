// Package before holds the examples for other schedulers that docs/start/comparison.md shows. Compiling
// them keeps them correct for the versions in go.mod.
package before

import (
	"context"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/hibiken/asynq"
	"github.com/riverqueue/river"
	"github.com/robfig/cron/v3"
)

func withGocron(s gocron.Scheduler, send func(context.Context) error) error {
	_, err := s.NewJob(gocron.CronJob("30 2 * * *", false), gocron.NewTask(send),
		gocron.WithName("invoices"), gocron.WithSingletonMode(gocron.LimitModeReschedule))
	return err
}

func withCron(c *cron.Cron, clean func()) error {
	_, err := c.AddFunc("@every 10m", clean)
	return err
}

func withAsynq(s *asynq.Scheduler, mux *asynq.ServeMux, sync func(context.Context, *asynq.Task) error) error {
	mux.HandleFunc("sync", sync)
	_, err := s.Register("*/5 * * * *", asynq.NewTask("sync", nil), asynq.MaxRetry(3), asynq.Timeout(4*time.Minute))
	return err
}

func withRiver(c *river.Client[any], args func() (river.JobArgs, *river.InsertOpts)) {
	c.PeriodicJobs().Add(river.NewPeriodicJob(river.PeriodicInterval(time.Hour), args,
		&river.PeriodicJobOpts{ID: "report", RunOnStart: true}))
}
