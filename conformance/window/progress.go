package window

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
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
	done := make(chan error, 1)
	go func() { done <- work() }()

	for {
		select {
		case err := <-done:
			return err
		case <-time.After(progressInterval):
			p.reportProgress("%s", status())
		}
	}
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
