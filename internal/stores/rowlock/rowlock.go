// Package rowlock keeps a locked job from delaying the other jobs of its batch, on stores that lock rows.
//
// A batch that waited for one row while it held others would pass every delay on: with slow commits, the
// batches of a fleet would queue behind each other until they time out, and one forgotten transaction
// would let the leases of unrelated jobs expire. A backend therefore evaluates the requests whose rows
// are free, and returns [ErrLocked] for the others. It waits for a row only if it has none.
package rowlock

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// ErrLocked is the result of a request whose job is locked.
var ErrLocked = fmt.Errorf("%w: another transaction has locked the job's row; "+
	"if that lasts, check for long transactions and slow commits", store.ErrNotApplied)

// defaultTimeout stands in for the timeout of a call without a deadline.
const defaultTimeout = 10 * time.Second

// Sender evaluates the requests whose rows are free, and returns one result for each request. If no row
// is free, it must wait for one, but for no longer than maxWait.
type Sender[Q, A any] func(ctx context.Context, qs []Q, maxWait time.Duration) []store.Result[A]

// Retry calls send, and calls it again with the requests whose rows were locked. It starts such calls
// only in the first quarter of ctx's timeout, because the results of the other requests wait for them.
func Retry[Q, A any](ctx context.Context, qs []Q, send Sender[Q, A]) []store.Result[A] {
	timeout := defaultTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = time.Until(deadline)
	}
	end := time.Now().Add(timeout / 4)
	maxWait := max(timeout/8, time.Millisecond)

	results := send(ctx, qs, maxWait)
	for time.Now().Before(end) {
		var positions []int
		var locked []Q
		for i := range results {
			if errors.Is(results[i].Err, ErrLocked) {
				positions = append(positions, i)
				locked = append(locked, qs[i])
			}
		}
		if len(locked) == 0 {
			break
		}

		for i, result := range send(ctx, locked, maxWait) {
			results[positions[i]] = result
		}
	}
	return results
}
