package rowlock

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Each request is the time at which its row becomes free.
func TestRetryResendsOnlyLockedRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
		defer cancel()

		start := time.Now()
		var evaluated []time.Duration
		send := func(_ context.Context, qs []time.Duration, maxWait time.Duration) []store.Result[time.Duration] {
			time.Sleep(min(slices.Min(qs)-time.Since(start), maxWait))

			results := make([]store.Result[time.Duration], len(qs))
			for i, freeAt := range qs {
				if freeAt > time.Since(start) {
					results[i].Err = ErrLocked
					continue
				}
				results[i].Answer = freeAt
				evaluated = append(evaluated, freeAt)
			}
			return results
		}

		results := Retry(ctx, []time.Duration{time.Hour, time.Second, 0}, send)

		if took := time.Since(start); took != 2*time.Second {
			t.Errorf("Retry took %v, want a quarter of the timeout", took)
		}
		if want := []time.Duration{0, time.Second}; !slices.Equal(evaluated, want) {
			t.Errorf("evaluated %v, want %v", evaluated, want)
		}
		if !errors.Is(results[0].Err, store.ErrNotApplied) {
			t.Errorf("the row that stayed locked has the error %v, want ErrNotApplied", results[0].Err)
		}
		if want := (store.Result[time.Duration]{Answer: time.Second}); results[1] != want {
			t.Errorf("the row that became free has the result %v, want %v", results[1], want)
		}
	})
}
