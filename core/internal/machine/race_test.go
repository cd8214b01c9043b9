//go:build race

package machine

import "runtime"

// raceDetector reports whether the race detector is enabled, which makes tests several times
// slower.
const raceDetector = true

// The race detector crashes if two goroutines of a synctest bubble fire timers in parallel, as the
// instances in these tests often do; see https://go.dev/issue/78156. It still finds races on one
// processor, because it looks for missing synchronization and not for simultaneous accesses.
func init() { runtime.GOMAXPROCS(1) }
