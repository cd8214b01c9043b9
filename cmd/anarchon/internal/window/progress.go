package window

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// progressInterval is the time between the progress messages of a long wait.
const progressInterval = 15 * time.Second

func (p Probe) reportProgress(format string, args ...any) {
	if p.Progress != nil {
		p.Progress(fmt.Sprintf(format, args...))
	}
}

// await calls work, and reports status every progressInterval until work returns. work must not
// report progress itself, because Probe.Progress is never called concurrently.
func (p Probe) await(status func() string, work func() error) error {
	reminder := wait.Remind(progressInterval, func() { p.reportProgress("%s", status()) })
	defer reminder.Stop()
	return work()
}

func stillFilling() string { return "  still claiming runs" }

// runningUntil returns the status of whileRunning, which is expected to return at end.
func runningUntil(end time.Time) func() string {
	return func() string {
		const status = "observing a job that keeps running"
		if left := time.Until(end).Round(time.Second); left > 0 {
			return fmt.Sprintf("%s: %s left", status, store.FormatDuration(left))
		}
		return status
	}
}
