package conformance

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// slowStarter is a correct store whose server counts as ready 10 s before it serves.
type slowStarter struct {
	*inprocess.Memory
	down          atomic.Bool
	openWhileDown func(context.Context) error
}

func newSlowStarter(kind store.Kind, openWhileDown func(context.Context) error) *slowStarter {
	memory := mutants.Model(kind, model.NoFault, mutants.Setting{}).(*inprocess.Memory)
	return &slowStarter{Memory: memory, openWhileDown: openWhileDown}
}

func (s *slowStarter) Open(ctx context.Context, namespace string) (kit.Process, error) {
	if s.down.Load() {
		return nil, s.openWhileDown(ctx)
	}
	return s.Memory.Open(ctx, namespace)
}

func (s *slowStarter) Server() kit.Server {
	return slowServer{Server: s.Memory.Server(), down: &s.down}
}

type slowServer struct {
	kit.Server
	down *atomic.Bool
}

func (s slowServer) Crash(ctx context.Context) error {
	s.down.Store(true)
	return s.Server.Crash(ctx)
}

func (s slowServer) Again(ctx context.Context) error {
	time.AfterFunc(10*time.Second, func() {
		s.down.Store(false)
		_ = s.Server.Again(ctx) // the simulated server always starts
	})
	return nil
}

func failWith(err error) func(context.Context) error {
	return func(context.Context) error { return err }
}

func TestRestartChecksWaitUntilTheServerServes(t *testing.T) {
	kitTest(t)
	t.Parallel()
	for _, kind := range []store.Kind{store.KindLease, store.KindClaimOnly} {
		for _, c := range checks.For(kind) {
			if c.Needs&kit.NeedCrash == 0 {
				continue
			}

			s := func() kit.Subject { return newSlowStarter(kind, failWith(store.ErrUnavailable)) }
			if res := runCheck(t, 1, c, s); res.Outcome != kit.Pass {
				t.Errorf("%v: want a pass, got\n%s", kind, res.Text())
			}
		}
	}
}

func TestErrorForAServerThatIsDown(t *testing.T) {
	kitTest(t)
	t.Parallel()
	c, _ := checks.Get("server/crashed")
	driverErr := errors.New("no server could be reached")

	for name, test := range map[string]struct {
		open        func(context.Context) error
		wantFailure bool
	}{
		"the driver's error": {open: failWith(driverErr), wantFailure: true},
		"only not applied":   {open: failWith(store.ErrNotApplied), wantFailure: true},
		"unavailable":        {open: failWith(fmt.Errorf("%w: %w", store.ErrUnavailable, driverErr))},
		"keeps waiting": {open: func(ctx context.Context) error {
			<-ctx.Done()
			return driverErr
		}},
	} {
		res := runCheck(t, 1, c, func() kit.Subject { return newSlowStarter(store.KindLease, test.open) })
		if !test.wantFailure && res.Outcome != kit.Pass {
			t.Errorf("%s: want a pass, got\n%s", name, res.Text())
		}
		if test.wantFailure && res.Broken != "R-ERROR-8" {
			t.Errorf("%s: want a violation of R-ERROR-8, got\n%s", name, res.Text())
		}
	}
}
