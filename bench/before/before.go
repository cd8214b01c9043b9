// Package before holds the gocron example that docs/start/comparison.md shows. Compiling it keeps it
// correct for the version in go.mod.
package before

import (
	"context"

	"github.com/go-co-op/gocron/v2"
)

func withGocron(s gocron.Scheduler, send func(context.Context) error) error {
	_, err := s.NewJob(gocron.CronJob("30 2 * * *", false), gocron.NewTask(send),
		gocron.WithName("invoices"), gocron.WithSingletonMode(gocron.LimitModeReschedule))
	return err
}
