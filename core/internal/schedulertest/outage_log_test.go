package schedulertest

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// TestOutageLogsASummary restarts a service after three hours.
func TestOutageLogsASummary(t *testing.T) {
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

			if missed != jobs {
				t.Errorf("%d Missed events, want %d", missed, jobs)
			}
			lines := min(jobs, 4) // three jobs in full, and the summary
			if got := log.String(); strings.Count(got, "missed") != lines || !strings.Contains(got, want) {
				t.Errorf("%d jobs: got this log, want %d lines, one with %s:\n%.1000s", jobs, lines, want, got)
			}
		})
	}
}

// TestStoreOutageLogsASummary makes the store unavailable over a slot of 400 jobs.
func TestStoreOutageLogsASummary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := coretest.NewStore(store.KindLease)
		var log strings.Builder
		skipped := 0
		s, err := core.New(st, core.Options{
			Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})),
			OnEvent: func(e core.Event) {
				if _, isSkipped := e.(core.Skipped); isSkipped {
					skipped++
				}
			},
		})
		if err != nil {
			t.Fatal(err)
		}

		at(30 * time.Minute)
		for i := range 400 {
			job := named(hourly(func(context.Context, core.Run) error { return nil }), fmt.Sprintf("job%03d", i))
			job.Timing.CatchUp = core.Disabled
			job.Timing.Jitter = 30 * time.Second
			ok(t, s.Add(job))
		}

		time.AfterFunc(29*time.Minute, func() { st.SetDown(true) })  // at 00:59
		time.AfterFunc(40*time.Minute, func() { st.SetDown(false) }) // at 01:10
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		ok(t, s.Run(ctx))

		if skipped != 400 {
			t.Errorf("%d Skipped events, want 400", skipped)
		}
		if got := log.String(); strings.Count(got, "level=WARN") != 4 || !strings.Contains(got, "jobs=400") {
			t.Errorf("got this log, want three warnings and a summary:\n%.2000s", got)
		}
	})
}
