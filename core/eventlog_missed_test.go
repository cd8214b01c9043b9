package core_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/model"
)

// TestOutageLogsOneWarning restarts a service after three hours.
func TestOutageLogsOneWarning(t *testing.T) {
	for jobs, want := range map[int]string{
		1:   `job=job000 slot=2000-01-01T02:00:00Z to=2000-01-01T04:00:00Z`,
		400: `jobs=400 including="job000, job001, job002, job003, job004" slot=2000-01-01T02:00:00Z to=2000-01-01T04:00:00Z`,
	} {
		synctest.Test(t, func(t *testing.T) {
			st := model.New(model.Options{})
			var log strings.Builder
			missed := 0
			serve := func(from time.Duration) {
				at(from)
				s, err := core.New(st, core.Options{
					Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})),
					OnEvent: func(e core.Event) {
						if _, isMissed := e.(core.Missed); isMissed {
							missed++
						}
					},
				})
				if err != nil {
					t.Fatal(err)
				}
				for i := range jobs {
					job := named(hourly(func(context.Context, core.Run) error { return nil }), fmt.Sprintf("job%03d", i))
					job.Timing.CatchUp = time.Minute
					ok(t, s.Add(job))
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				ok(t, s.Run(ctx))
			}
			serve(time.Hour - 30*time.Second)
			serve(4*time.Hour + 30*time.Minute)
			if got := log.String(); missed != jobs || strings.Count(got, "missed") != 1 || !strings.Contains(got, want) {
				t.Errorf("%d jobs: got %d events and this log, want one line with %s:\n%.1000s", jobs, missed, want, got)
			}
		})
	}
}
