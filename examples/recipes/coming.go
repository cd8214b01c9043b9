package recipes

import (
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
)

func insteadOfGocron(s *core.Scheduler, athens *time.Location, send core.Handler) error {
	return s.Add(core.Job{Name: "invoices", Schedule: cron.MustParse("30 2 * * *", athens), Handler: send})
}
