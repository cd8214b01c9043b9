package recipes

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// TestRollingDeploy counts how often a 20-minute run starts during a rolling restart of three
// instances. The instance that is running the job is always restarted next.
func TestRollingDeploy(t *testing.T) {
	hourly := func(h core.Handler) core.Job {
		return core.Job{Name: "index", Schedule: core.Every(time.Hour), Handler: h}
	}
	for name, c := range map[string]struct {
		options                         core.Options
		job                             func(core.Handler) core.Job
		minStarts, maxStarts, succeeded int
	}{
		"defaults":        {core.Options{}, hourly, 3, 4, 1},
		"unhurried":       {unhurried, hourly, 1, 1, 1},
		"at most once":    {core.Options{}, payOut, 1, 1, 0},
		"once, unhurried": {unhurried, payOut, 1, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := coretest.NewStore(store.KindLease)
				starts, succeeded := 0, 0
				runner := make(chan int, 10)
				start := func(i int) (stop func()) {
					sched, err := core.New(s, c.options)
					if err != nil {
						t.Fatal(err)
					}
					err = sched.Add(c.job(func(ctx context.Context, _ core.Run) error {
						starts++
						runner <- i
						select {
						case <-ctx.Done():
							return ctx.Err()
						case <-time.After(20 * time.Minute):
							succeeded++
							return nil
						}
					}))
					if err != nil {
						t.Fatal(err)
					}

					ctx, cancel := context.WithCancel(t.Context())
					ended := make(chan error, 1)
					go func() { ended <- sched.Run(ctx) }()
					return func() {
						cancel()
						if err := <-ended; err != nil {
							t.Error(err)
						}
					}
				}

				time.Sleep(10 * time.Minute) // virtual time starts at midnight; make that slot too old for catch-up
				stops := []func(){start(0), start(1), start(2)}
				time.Sleep(51 * time.Minute) // 01:01, one minute into the run

				old := map[int]bool{0: true, 1: true, 2: true}
				target := <-runner
				for len(old) > 0 {
					for i := range old { // if the run is already on a new instance, restart any old instance
						if !old[target] {
							target = i
						}
					}

					delete(old, target)
					stops[target]()
					time.Sleep(20 * time.Second)      // startup time of the replacement
					stops[target] = start(target + 3) // the new instances are 3 to 5
					time.Sleep(time.Minute)

					select {
					case target = <-runner:
					default:
					}
				}

				time.Sleep(25 * time.Minute)
				for _, stop := range stops {
					stop()
				}

				if starts < c.minStarts || starts > c.maxStarts || succeeded != c.succeeded {
					t.Errorf("started %d times and succeeded %d times; want %d to %d starts and %d successes",
						starts, succeeded, c.minStarts, c.maxStarts, c.succeeded)
				}
			})
		})
	}
}

// TestServiceContextDuringGrace checks that a run is handed over, whether its handler uses the
// service's context or its own.
func TestServiceContextDuringGrace(t *testing.T) {
	const want = store.StatusInterrupted
	for _, usesService := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s, err := core.New(coretest.NewStore(store.KindLease), unhurried)
			must(t, err)

			service, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			must(t, s.Add(core.Job{Name: "index", Schedule: core.Every(time.Hour), Handler: func(ctx context.Context, _ core.Run) error {
				if usesService {
					ctx = service
				}
				<-ctx.Done()
				return ctx.Err()
			}}))
			must(t, s.Run(service))

			history, err := s.History(t.Context(), "index", 10)
			if err != nil || len(history) != 1 || history[0].Status != want {
				t.Errorf("uses the service's context: %v; got history %+v and error %v, want one attempt that is %v", usesService, history, err, want)
			}

			unfinished, err := s.Store().Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{"index"}})
			if err != nil || len(unfinished.Runs) != 1 {
				t.Errorf("uses the service's context: %v; got unfinished runs %+v and error %v", usesService, unfinished.Runs, err)
			}
		})
	}
}

func TestPayOutIgnoresDefaultRetryFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		options := core.Options{Timing: core.Timing{RetryFor: 6 * time.Hour}}
		s, err := core.New(coretest.NewStore(store.KindLease), options)
		must(t, err)

		starts := 0
		must(t, s.Add(payOut(func(context.Context, core.Run) error {
			starts++
			return errors.New("the bank did not respond")
		})))

		time.Sleep(30 * time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), 89*time.Minute) // covers only the slot of 01:00
		defer cancel()
		must(t, s.Run(ctx))

		if starts != 1 {
			t.Errorf("the payment started %d times, want 1", starts)
		}
	})
}
