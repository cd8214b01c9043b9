package checks

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

const (
	firstWave    = 16          // calls in the first wave, before any speed has been measured
	maxWaveRatio = 4           // a wave is at most this many times larger than the previous wave
	waveDuration = time.Second // intended duration of a wave; a tenth of the host's call timeout
	advisedRate  = 110         // calls per second below which a burst of 1100 exceeds that timeout
)

// speedAdvice ends a remark about a slow store.
const speedAdvice = "if this repeats on an idle machine, use fewer round trips and disk syncs per call"

// inWaves calls f(0) to f(n-1), each of which makes one call, in concurrent waves whose size
// follows the measured speed. If all calls were sent concurrently, the last ones would time out in
// the queue of a store that is correct but slow. inWaves reports the speed under the name what.
func inWaves(r *kit.Run, what string, n int, f func(i int)) {
	start := time.Now()
	size := firstWave
	for done := 0; done < n; {
		size = min(size, n-done)
		waveStart := time.Now()
		r.Parallel(size, func(i int) { f(done + i) })
		done += size
		size = nextWaveSize(size, time.Since(waveStart))
	}

	rate := float64(n) / max(time.Since(start), time.Millisecond).Seconds()
	r.Figure(what+" per second", "%.0f", rate)
	if rate < advisedRate {
		r.Advise("the store completed %.0f %s per second while other checks ran. Slowness is not a violation, "+
			"but at this speed about %.0f concurrent calls would use up the default call timeout of 10 s; %s",
			rate, what, 10*rate, speedAdvice)
	}
}

// nextWaveSize returns the number of calls that fit into waveDuration, given the previous wave.
func nextWaveSize(size int, took time.Duration) int {
	fit := time.Duration(size) * waveDuration / max(took, waveDuration/maxWaveRatio)
	return max(1, int(fit))
}

// burstSize returns how many of n items a check may start concurrently, if each item makes the
// given number of calls. It measures a few claims through c, and returns n unless the store is so
// slow that the last calls would wait for more than half of the host's call timeout.
func burstSize(r *kit.Run, c *kit.Client, n, calls int) int {
	const samples = 4
	const maxWait = 5 * time.Second

	start := time.Now()
	for i := range samples {
		c.Win(r.Ask(r.Job(fmt.Sprintf("speed%d", i)), 0, "a"))
	}
	perCall := max(time.Since(start)/samples, time.Microsecond)

	size := max(2, int(maxWait/perCall)/calls)
	if size >= n {
		return n
	}

	r.Advise("a claim took %v, so the check sent %d calls at a time instead of %d; %s",
		kit.Wait(perCall), size*calls, n*calls, speedAdvice)
	return size
}

// inBursts calls f(0) to f(n-1), size of them concurrently at a time.
func inBursts(r *kit.Run, n, size int, f func(i int)) {
	for done := 0; done < n; done += size {
		r.Parallel(min(size, n-done), func(i int) { f(done + i) })
	}
}
