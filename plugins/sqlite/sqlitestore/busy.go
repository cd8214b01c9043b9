package sqlitestore

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/anarchon-go/anarchon/internal/base/wait"
)

const (
	minRetryDelay = 500 * time.Microsecond
	maxRetryDelay = 5 * time.Millisecond
)

// retryWhileBusy calls try until it returns anything but SQLITE_BUSY, timeout has elapsed, or ctx
// ends. It replaces SQLite's busy handler, which sleeps for up to 100 ms without jitter and cannot
// be canceled. A claim takes less than a millisecond, so short random delays are fairer and faster.
func retryWhileBusy(ctx context.Context, timeout time.Duration, try func() error) error {
	deadline := time.Now().Add(timeout)
	if d, ok := ctx.Deadline(); ok {
		// Return shortly before the deadline, at which the plugin host stops waiting. Otherwise the
		// host would never learn that the file was locked and nothing was written.
		left := time.Until(d)
		margin := min(max(left/20, 50*time.Millisecond), left/4)
		d = d.Add(-margin)
		if d.Before(deadline) {
			deadline = d
		}
	}

	for pause := minRetryDelay; ; pause = wait.NextBackoff(pause, maxRetryDelay) {
		err := try()
		left := time.Until(deadline)
		if !isBusy(err) || left <= 0 {
			return err
		}

		jittered := pause/2 + rand.N(pause)
		if wait.For(ctx, min(left, jittered)) != nil {
			return err
		}
	}
}
