package recipes

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

const day = 24 * time.Hour

var operator = core.By{Who: "kim", Why: "test"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newScheduler returns a scheduler that rarely polls, so that days of virtual time pass quickly.
func newScheduler(t *testing.T, st store.Store) *core.Scheduler {
	t.Helper()
	s, err := core.New(st, core.Options{IdlePoll: day, Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	return s
}

// start adds jobs to s, and runs s until stop is called or the test ends.
func start(t *testing.T, s *core.Scheduler, jobs ...core.Job) (stop func()) {
	t.Helper()
	for _, job := range jobs {
		must(t, s.Add(job))
	}

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
	}()

	stop = func() {
		cancel()
		<-ended
	}
	t.Cleanup(stop)
	return stop
}

// findings returns the findings on which "anarchon runs -check" bases its exit code.
func findings(t *testing.T, st store.Store) []overview.Finding {
	t.Helper()
	report, err := overview.Check(t.Context(), st, overview.CheckOptions{})
	must(t, err)
	return report.Findings
}

// slots returns the scheduled times of the recorded runs in UTC, formatted with layout and joined by spaces.
func (rec *recorder) slots(layout string) string {
	rec.mu.Lock()
	defer rec.mu.Unlock()

	var slots []string
	for _, run := range rec.runs {
		slots = append(slots, run.ScheduledAt.In(time.UTC).Format(layout))
	}
	return strings.Join(slots, " ")
}
