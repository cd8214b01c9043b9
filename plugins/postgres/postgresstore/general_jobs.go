package postgresstore

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/anarchon-go/anarchon/core/store"
)

// generalJobs holds the jobs whose last request of one verb needed the general path, and ran out of time
// there. A job that is removed before its next request stays. The type is safe for concurrent use.
//
// A batch with such a job skips the fast path. On a server that takes half the timeout for a statement, each
// resend would otherwise use up its time before the general path, and could never collect a grant.
type generalJobs struct {
	mu   sync.Mutex
	jobs map[string]struct{}
}

// sendBatch is like the function sendBatch. job returns the job of the item with a given index.
func (g *generalJobs) sendBatch[A any](
	ctx context.Context, n int, job func(i int) string, plain []int, sendPlain, sendGeneral sender[int, A],
) []store.Result[A] {
	if g.containsAny(n, job) {
		plain = nil
	}

	return sendBatch(ctx, n, plain, sendPlain, func(ctx context.Context, indexes []int) ([]store.Result[A], error) {
		results, err := sendGeneral(ctx, indexes)
		g.record(indexes, job, err)
		return results, err
	})
}

func (g *generalJobs) containsAny(n int, job func(i int) string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()

	return len(g.jobs) > 0 && slices.ContainsFunc(allIndexes(n), func(i int) bool {
		_, found := g.jobs[job(i)]
		return found
	})
}

// record records the error, or nil, of a call on the general path.
func (g *generalJobs) record(indexes []int, job func(i int) string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()

	if g.jobs == nil {
		g.jobs = map[string]struct{}{}
	}

	// A caller that gives up cancels the call just before its deadline.
	ranOutOfTime := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	for _, i := range indexes {
		if ranOutOfTime {
			g.jobs[job(i)] = struct{}{}
		} else {
			delete(g.jobs, job(i))
		}
	}
}
