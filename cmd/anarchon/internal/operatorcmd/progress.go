package operatorcmd

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/internal/cli/screen"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

const (
	progressInterval = 3 * time.Second
	// unresponsiveTimeout is how long withProgress waits for any store call to succeed.
	unresponsiveTimeout = 30 * time.Second
)

var errUnresponsive = fmt.Errorf("gave up, because the store has not responded for %s; "+
	"check it with anarchon doctor, and repeat the command", unresponsiveTimeout)

// withProgress calls do and reports its progress on standard error, to which do must not write. It
// cancels the context of do when no store call has succeeded for unresponsiveTimeout.
func (call *invocation) withProgress(ctx context.Context, do func(context.Context, operator.Operator) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	var responded atomic.Bool
	var progress atomic.Pointer[screen.Progress]
	op := call.control()
	op.Store = wrap.Observe(op.Store, func(_ context.Context, _ time.Time, _, _ any, err error) {
		if err == nil {
			responded.Store(true)
		}
	})
	op.OnProgress = func(done, total int) {
		progress.Store(&screen.Progress{Text: "changing the jobs", Done: done, Total: total})
	}
	progress.Store(&screen.Progress{Text: "reading the jobs"})
	defer call.screen.EndProgress()

	result := make(chan error, 1)
	go func() { result <- do(ctx, op) }()
	ticker := time.NewTicker(progressInterval)
	defer ticker.Stop()

	var silence time.Duration
	for {
		select {
		case err := <-result:
			if err != nil && context.Cause(ctx) == errUnresponsive {
				return fmt.Errorf("%w: %w", errUnresponsive, err)
			}
			return err
		case <-ticker.C:
		}

		silence += progressInterval
		switch {
		case responded.Swap(false):
			silence = 0
			p := *progress.Load()
			if p.Total == 0 {
				call.reportWait(p, "%s", p.Text)
			} else {
				call.reportWait(p, "%d of %d jobs are done", p.Done, p.Total)
			}
		case silence < unresponsiveTimeout:
			text := fmt.Sprintf("waiting for the store, which has not responded for %s", silence)
			call.reportWait(screen.Progress{Text: text}, "%s", text)
		default:
			cancel(errUnresponsive)
		}
	}
}
