package conformance

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// slowSubject returns a correct store that serves one call at a time, each in perCall. Its calls
// time out after 10 s, like those of a plugin.
func slowSubject(perCall time.Duration) kit.Subject {
	turn := make(chan struct{}, 1)
	slow := &wrap.Store{To: model.New(model.Options{}), By: func(ctx context.Context, _ any, do func(context.Context) (any, error)) (any, error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()

		select {
		case turn <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		defer func() { <-turn }()

		time.Sleep(perCall)
		return do(ctx)
	}}
	return &inprocess.Memory{Process: func(string) store.Store { return slow }}
}

func runOnSlowStore(t *testing.T, c kit.Check) kit.Result {
	return runAtSpeed(t, c, 100*time.Millisecond)
}

func runAtSpeed(t *testing.T, c kit.Check, perCall time.Duration) (res kit.Result) {
	synctest.Test(t, func(t *testing.T) {
		suite := &kit.Suite{Subject: slowSubject(perCall), Seed: 1}
		if _, err := suite.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer suite.Close()
		res = suite.Run(t.Context(), c)
	})
	return res
}

// The checks with a large, fixed amount of work pass on a slow store, and give advice.
func TestSlownessIsNotAViolation(t *testing.T) {
	kitTest(t)
	t.Parallel()
	for id, advice := range map[string]string{
		"recall/many":        "10 grants per second",
		"memory/other-job":   "the store or this machine is slow",
		"batch/many-at-once": "use fewer round trips",
		"batch/finishes":     "",
	} {
		t.Run(id, func(t *testing.T) {
			c, _ := checks.Get(id)
			res := runOnSlowStore(t, c)
			if res.Outcome != kit.Pass || !strings.Contains(strings.Join(res.Advice(), "\n"), advice) {
				t.Errorf("advice %q; want a pass with the advice %q\n%s", res.Advice(), advice, res.Text())
			}
		})
	}
}

// At two calls per second, forty concurrent runs would exceed the call timeout.
func TestOtherJobAdaptsToTheStoresSpeed(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("memory/other-job")
	res := runAtSpeed(t, c, 500*time.Millisecond)
	if res.Outcome != kit.Pass || !strings.Contains(strings.Join(res.Advice(), "\n"), "of 1200 runs") {
		t.Errorf("advice %q; want a pass that reports fewer runs\n%s", res.Advice(), res.Text())
	}
}

// The suite extends the limit of a check whose calls still get responses, up to four times its length.
func TestLimitOfAnEndlessCheckIsNotExtendedForever(t *testing.T) {
	kitTest(t)
	res := runOnSlowStore(t, kit.Check{ID: "test/endless", Limit: time.Minute, Do: func(r *kit.Run) {
		for c := r.Open(1)[0]; ; {
			c.Unfinished()
		}
	}})
	if res.Outcome != kit.Error || !res.Inconclusive || res.Took.Round(time.Minute) != 4*time.Minute {
		t.Errorf("the check took %v; want an inconclusive error after 4m\n%s", res.Took, res.Text())
	}
}

// The store needs 20 s for 200 queued calls, so some of them exceed the timeout of 10 s.
func TestTimeoutInAQueueIsWorthARetry(t *testing.T) {
	kitTest(t)
	res := runOnSlowStore(t, kit.Check{ID: "test/burst", Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		r.Parallel(200, func(int) { c.Unfinished() })
	}})
	if !res.Disturbed {
		t.Errorf("want a disturbed result\n%s", res.Text())
	}
}
