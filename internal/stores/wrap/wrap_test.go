package wrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// Every verb passes its request through the interceptor and returns its answer and error, including
// the optional verbs that the wrapped store lacks.
func TestStore(t *testing.T) {
	type bare struct{ store.Store } // hides the optional verbs
	all := model.New(model.Options{}).Namespace("")
	for _, to := range []store.Store{all, bare{all}} {
		var seen []string
		s := Store{To: to, By: func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
			a, err := call(ctx)
			seen = append(seen, fmt.Sprintf("%T", request))
			return a, err
		}}

		ctx := t.Context()
		d, err := s.Describe(ctx)
		if err != nil || d.Kind != store.KindLease {
			t.Errorf("Describe = %+v, %v; want a lease store", d, err)
		}

		_, claimErr := s.Claim(ctx, store.ClaimRequest{})
		_, heartbeatErr := s.Heartbeat(ctx, store.HeartbeatRequest{})
		_, finishErr := s.Finish(ctx, store.FinishRequest{})
		_, unfinishedErr := s.Unfinished(ctx, store.UnfinishedRequest{Jobs: []string{""}})
		_, historyErr := s.History(ctx, store.HistoryRequest{})
		_, jobsErr := s.Jobs(ctx, store.JobsRequest{Limit: 1})
		_, pauseErr := s.Pause(ctx, store.PauseRequest{Job: "j", By: "ann"})
		for i, err := range []error{claimErr, heartbeatErr, finishErr, unfinishedErr, historyErr} {
			if !errors.Is(err, store.ErrInvalid) {
				t.Errorf("call %d: %v, want ErrInvalid", i, err)
			}
		}

		_, hasOptionalVerbs := to.(store.Pauser)
		wantUnsupported := !hasOptionalVerbs
		for verb, err := range map[string]error{"Jobs": jobsErr, "Pause": pauseErr} {
			if errors.Is(err, store.ErrUnsupported) != wantUnsupported {
				t.Errorf("%s = %v, want ErrUnsupported: %t", verb, err, wantUnsupported)
			}
		}

		want := []string{
			"<nil>", "store.ClaimRequest", "store.HeartbeatRequest", "store.FinishRequest",
			"store.UnfinishedRequest", "store.HistoryRequest", "store.JobsRequest", "store.PauseRequest",
		}
		if !slices.Equal(seen, want) {
			t.Errorf("the function saw %q, want %q", seen, want)
		}
	}
}
