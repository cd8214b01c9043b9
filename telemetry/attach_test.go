package telemetry

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// Attach keeps the caller's listener and middleware, and counts a run once even if the individual
// hooks are installed too.
func TestAttach(t *testing.T) {
	for name, withHooks := range map[string]bool{"alone": false, "with the individual hooks": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newProbe(t, Config{})
				var backend store.Store = coretest.NewStore(store.KindLease)
				handler := func(context.Context, core.Run) error { return nil }
				if withHooks {
					backend, handler = p.Store(backend), p.Handler(handler)
				}

				var successes, callsInSpan int
				s, err := core.New(p.Attach(backend, core.Options{
					Timing: core.Timing{CatchUp: core.Disabled},
					OnEvent: func(e core.Event) {
						if withHooks {
							p.OnEvent(e)
						}
						if _, ok := e.(core.Succeeded); ok {
							successes++
						}
					},
					Middleware: []func(core.Handler) core.Handler{func(next core.Handler) core.Handler {
						return func(ctx context.Context, run core.Run) error {
							if trace.SpanFromContext(ctx).IsRecording() {
								callsInSpan++
							}
							return next(ctx, run)
						}
					}},
				}))
				if err != nil {
					t.Fatal(err)
				}

				// The scheduler runs from 0:30 to 1:30, which includes exactly one slot.
				time.Sleep(30 * time.Minute)
				if err := s.Add(core.Job{Name: "j", Schedule: core.Every(time.Hour), Handler: handler}); err != nil {
					t.Fatal(err)
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				if err := s.Run(ctx); err != nil {
					t.Fatal(err)
				}

				if spans := len(p.spans.Ended()); successes != 1 || callsInSpan != 1 || spans != 1 {
					t.Errorf("%d Succeeded events, %d middleware calls in a span, %d spans; want 1 of each", successes, callsInSpan, spans)
				}
				p.expect(t, map[string]float64{
					"anarchon.runs{anarchon.job.name=j,anarchon.outcome=success}": 1,
					"anarchon.claims{anarchon.job.name=j,anarchon.verdict=won}":   1,
				})
			})
		})
	}
}
