package scenarios

import (
	"context"
	"os"
	"time"

	"github.com/anarchon-go/anarchon/internal/wait"
)

// significantStall is the delay that distinguishes a busy machine from an idle one. The
// tightest tolerances of the scenarios are of about this size.
const significantStall = 150 * time.Millisecond

// watchStalls starts measuring how long the machine stalls. The returned function stops the
// measurement and returns the longest stall.
//
// It measures both the scheduling delay of this process and the time to flush a file. A stalled
// disk does not delay this process, but it blocks every commit of a store on the same machine.
func watchStalls() (longest func() time.Duration) {
	scheduling := watchDelay(20*time.Millisecond, func() {})
	file, err := os.CreateTemp("", "anarchon-stall")
	if err != nil {
		return scheduling // a disk stall then counts as a failure, which is the strict choice
	}
	disk := watchDelay(250*time.Millisecond, func() {
		// Only the duration matters, and a failed write has one too.
		file.WriteAt([]byte{0}, 0)
		file.Sync()
	})
	return func() time.Duration {
		defer os.Remove(file.Name())
		defer file.Close()
		return max(scheduling(), disk())
	}
}

// watchDelay alternately calls probe and sleeps for interval. The returned function stops the loop
// and returns the longest time by which an iteration exceeded the interval, including the
// iteration in progress.
func watchDelay(interval time.Duration, probe func()) (longest func() time.Duration) {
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
	return func() time.Duration { stop(); return <-result }
}
