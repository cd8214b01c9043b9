package recipes

import (
	"context"
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// upload calls send up to 5 times within one run, with delays of up to 10, 20, 40 and 80 s. It does
// not retry if the receiver rejects the file with errRefused.
func upload(send func(context.Context, core.Run) error, errRefused error) core.Handler {
	return core.Retry(5, 10*time.Second, func(ctx context.Context, run core.Run) error {
		err := send(ctx, run)
		if errors.Is(err, errRefused) {
			return core.Permanent(err)
		}
		return err
	})
}

// dailyExport returns a job that is due at midnight UTC, and whose work is useful until 06:00.
func dailyExport(export core.Handler) core.Job {
	return core.Job{
		Name:     "export",
		Schedule: core.Every(24 * time.Hour),
		Handler:  export,
		Timeout:  10 * time.Minute, // a run that hangs fails, and is retried
		Timing: core.Timing{
			RetryFor: 6 * time.Hour, // the run has failed
			CatchUp:  6 * time.Hour, // the run could not start, because the store or all instances were down
		},
	}
}
