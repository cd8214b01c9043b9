package postgresstore

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/connpool"
)

func TestResendSkipsFastPathUntilItIsAnswered(t *testing.T) {
	var g generalJobs
	var paths []string
	send := func(job string, generalErr error) {
		skipAll := func(_ context.Context, indexes []int) ([]store.Result[int], error) {
			paths = append(paths, job+" fast")
			return slices.Repeat([]store.Result[int]{{Err: errUnhandled}}, len(indexes)), nil
		}
		general := func(_ context.Context, indexes []int) ([]store.Result[int], error) {
			paths = append(paths, job+" general")
			return make([]store.Result[int], len(indexes)), generalErr
		}
		g.sendBatch(t.Context(), 1, func(int) string { return job }, []int{0}, skipAll, general)
	}

	timeout := errs.Call("call", fmt.Errorf("%w: %w", connpool.ErrAbandoned, context.DeadlineExceeded))
	for i, step := range []struct {
		job        string
		generalErr error
		want       []string
	}{
		{"a", timeout, []string{"a fast", "a general"}},
		{"a", timeout, []string{"a general"}},
		{"b", nil, []string{"b fast", "b general"}},
		{"a", nil, []string{"a general"}},
		{"a", store.ErrNotApplied, []string{"a fast", "a general"}},
		{"a", nil, []string{"a fast", "a general"}},
	} {
		paths = nil
		send(step.job, step.generalErr)
		if !slices.Equal(paths, step.want) {
			t.Errorf("batch %d took the paths %q, want %q", i+1, paths, step.want)
		}
	}
}
