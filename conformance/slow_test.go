package conformance

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/conformance/checks"
	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/subject"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wrap"
)

// slowSubject returns a correct store that serves ten calls per second, one at a time. Its calls
// time out after 10 s, like those of a plugin.
func slowSubject() kit.Subject {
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
		time.Sleep(100 * time.Millisecond)
		return do(ctx)
	}}
	return &subject.Memory{Process: func(string) store.Store { return slow }}
}

func runOnSlowStore(t *testing.T, c kit.Check) (res kit.Result) {
	synctest.Test(t, func(t *testing.T) {
		suite := &kit.Suite{Subject: slowSubject(), Seed: 1}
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
		"batch/many-at-once": "",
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
