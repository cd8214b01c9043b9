package recipes

import (
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
)

func insteadOfGocron(s *core.Scheduler, athens *time.Location, send core.Handler) error {
	return s.Add(core.Job{Name: "invoices", Schedule: cron.MustParse("30 2 * * *", athens), Handler: send})
}

func insteadOfCron(s *core.Scheduler, clean core.Handler) error {
	return s.Add(core.Job{Name: "clean", Schedule: core.Every(10 * time.Minute), Handler: clean})
}

func insteadOfAsynq(s *core.Scheduler, sync core.Handler) error {
	return s.Add(core.Job{Name: "sync", Schedule: core.Every(5 * time.Minute), Timeout: 4 * time.Minute,
		Handler: core.Retry(4, 10*time.Second, sync)})
}

func insteadOfRiver(s *core.Scheduler, report core.Handler) error {
	return s.Add(core.Job{Name: "report", Schedule: core.Every(time.Hour), Handler: report,
		Timing: core.Timing{CatchUp: time.Hour}}) // on the first start, this runs the previous hour's slot
}

func insteadOfDBScheduler(s *core.Scheduler, rome *time.Location, tidy core.Handler) error {
	return s.Add(core.Job{Name: "tidy", Schedule: cron.MustParse("0 0 4 * * *", rome), Handler: tidy})
}
