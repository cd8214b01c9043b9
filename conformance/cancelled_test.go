package conformance

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// The check errors/cancelled looks for resources that cancelled calls leak. A store that merely
// blocks all calls for a while, starting with a cancelled call, must pass it. If the stall outlasts
// the check's wait, the result must be inconclusive.
func TestStallAfterCancelledCallIsNoLeak(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("errors/cancelled")
	for stall, wantPass := range map[time.Duration]bool{10 * time.Second: true, 35 * time.Second: true, 10 * time.Minute: false} {
		res := runCheck(t, 1, c, func() kit.Subject {
			setting := mutants.Setting{Lag: func() time.Duration { return time.Millisecond }}
			s := mutants.Model(store.KindLease, model.NoFault, setting).(*inprocess.Memory)
			stallEnd := sync.OnceValue(func() time.Time { return time.Now().Add(stall) })
			s.Front = func(behind store.Store) store.Store {
				return &wrap.Store{To: behind, By: func(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
					text := fmt.Sprint(request)
					isCancelling := strings.Contains(text, c.ID) && !firstJobs.MatchString(text)
					if isCancelling {
						if err := wait.For(ctx, time.Until(stallEnd())); err != nil {
							return nil, err
						}
					}
					return do(ctx)
				}}
			}
			return s
		})

		passed := res.Outcome == kit.Pass
		if passed != wantPass {
			t.Errorf("a stall of %v: passed = %t, want %t\n%s", stall, passed, wantPass, res.Text())
		}
		if !passed && !res.Inconclusive {
			t.Errorf("a stall of %v: want no conclusive failure, got\n%s", stall, res.Text())
		}
		if want := min(stall, 30*time.Second); res.Took < want {
			t.Errorf("a stall of %v: Took = %v, want at least %v", stall, res.Took, want)
		}
	}
}

// firstJobs matches the jobs that errors/cancelled uses before it cancels calls in flight.
var firstJobs = regexp.MustCompile(`errors/cancelled \S+ j\d`)
