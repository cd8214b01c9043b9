// Package stall measures how long the machine delays this process.
package stall

import (
	"context"
	"time"

	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// Figure names the figure of an inconclusive result whose check was stalled for long enough to explain it.
const Figure = "longest stall of the suite"

// Watch alternately calls probe and sleeps for interval. The returned function stops the loop
// and returns the longest time by which an iteration exceeded the interval, including the
// iteration in progress.
func Watch(interval time.Duration, probe func()) (longest func() time.Duration) {
	ctx, stop := context.WithCancel(context.Background())
	result := make(chan time.Duration)
	go func() {
		var worst time.Duration
		for stopped := false; !stopped; {
			start := time.Now()
			probe()
			worst = max(worst, time.Since(start))
			stopped = wait.For(ctx, interval) != nil
			worst = max(worst, time.Since(start)-interval)
		}
		result <- worst
	}()

	return func() time.Duration {
		stop()
		return <-result
	}
}
