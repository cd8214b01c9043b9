package overview

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// The delay after a check is a minute. After two slow checks in a row it is watchIdleFactor times their
// duration, so 6 s lead to 5 minutes. Of consecutive errors, only the first is reported.
func TestWatchPacesItsChecks(t *testing.T) {
	const hangs = 1000 * time.Hour
	const s, m = time.Second, time.Minute
	for _, c := range []struct {
		name            string
		takes, delays   []time.Duration // the duration of each check, and the delay after it
		reports, errors int
	}{
		{"fast", []time.Duration{0, s, s}, []time.Duration{m, m, m}, 3, 0},
		{"slow, then fast", []time.Duration{6 * s, 6 * s, 6 * s, 0}, []time.Duration{m, 5 * m, 5 * m, m}, 4, 0},
		{"one stall", []time.Duration{0, 25 * s, 0}, []time.Duration{m, m, m}, 3, 0},
		{"two outages", []time.Duration{hangs, hangs, 0, hangs}, []time.Duration{m, m, m, m}, 1, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()

				var delays []time.Duration
				var ended time.Time
				slow := &wrap.Store{To: coretest.NewStore(store.KindLease)}
				slow.By = func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
					if _, ok := request.(store.JobsRequest); !ok {
						return call(ctx)
					}

					if !ended.IsZero() {
						delays = append(delays, time.Since(ended))
					}
					if len(delays) == len(c.takes) {
						cancel()
						return nil, ctx.Err()
					}

					defer func() { ended = time.Now() }()
					select {
					case <-time.After(c.takes[len(delays)]):
						return call(ctx)
					case <-ctx.Done():
						return nil, ctx.Err()
					}
				}

				scheduler, err := core.New(slow, core.Options{})
				if err != nil {
					t.Fatal(err)
				}

				var reports, errors int
				Watch(ctx, scheduler, func(Report) { reports++ }, func(error) { errors++ })
				if !slices.Equal(delays, c.delays) {
					t.Errorf("delays = %v, want %v", delays, c.delays)
				}
				if reports != c.reports || errors != c.errors {
					t.Errorf("got %d reports and %d errors, want %d and %d", reports, errors, c.reports, c.errors)
				}
			})
		})
	}
}

func TestWatchUsesTheSchedulersJobs(t *testing.T) {
	local, err := core.ParseSchedule("0 * * * *", time.Local)
	if err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		store store.Store
		want  Finding
	}{
		"a slot in the local zone is missed": {coretest.NewStore(store.KindLease), Finding{Cause: Missed}},
		"the store cannot list jobs":         {struct{ store.Store }{coretest.NewStore(store.KindLease)}, Finding{Unchecked: true}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, err := core.New(c.store, core.Options{Timing: core.Timing{CatchUp: core.Disabled}})
				if err != nil {
					t.Fatal(err)
				}
				succeed := func(context.Context, core.Run) error { return nil }
				if err := s.Add(core.Job{Name: "hourly", Schedule: local, Handler: succeed}); err != nil {
					t.Fatal(err)
				}

				ctx, cancel := context.WithTimeout(t.Context(), 90*time.Minute)
				defer cancel()
				if err := s.Run(ctx); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2 * time.Hour)

				report, err := checkScheduler(t.Context(), s, s.Store())
				if err != nil || len(report.Findings) != 1 {
					t.Fatalf("got %+v, %v; want one finding", report.Findings, err)
				}
				if got := report.Findings[0].Cause; got != c.want.Cause {
					t.Errorf("Cause = %q, want %q", got, c.want.Cause)
				}
				if got := report.Findings[0].Unchecked; got != c.want.Unchecked {
					t.Errorf("Unchecked = %t, want %t", got, c.want.Unchecked)
				}
			})
		})
	}
}
