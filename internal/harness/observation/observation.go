// Package observation decides how long the conformance suite observes a store's memory window.
// The checks, the report, go test and the anarchon command share it.
//
// A run waits for [Default], unless the user sets another wait. It claims a slot again only while
// the store must still remember it, so a short window shortens the observation:
//
//	window    wait    oldest slot that is claimed again
//	30 s      82 s    27 s, which covers the window
//	90 s      82 s    81 s, which covers the window
//	1 h       82 s    82 s
//	1 h       1 h     54 min, which covers the window
//	forever   82 s    82 s
package observation

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Default is the wait of a run whose user sets none. With the default timing, a claim can arrive
// this long after another instance's claim of the same slot; see core.MemoryNeed.
const Default = 82 * time.Second

// The bounds of a wait. The slots of the checks are accepted for 30 days, and some are 25 days old.
const (
	minWait = time.Second
	maxWait = 48 * time.Hour
)

// FlagUsage describes the flag that sets the wait.
const FlagUsage = "how long to observe that the store remembers a slot; jobs with the default timing need 82s"

// Validate returns an error unless a run can wait for d.
func Validate(d time.Duration) error {
	if d < minWait || d > maxWait {
		return fmt.Errorf("cannot observe the memory window for %v: the time must be from %v to %v; "+
			"jobs with the default timing need %v",
			d, store.FormatDuration(minWait), store.FormatDuration(maxWait), store.FormatDuration(Default))
	}
	return nil
}

// MaxAge returns the age of the oldest slot that a run with the given wait claims again. A window
// of 0 means that the store does not forget by time.
func MaxAge(wait, window time.Duration) time.Duration {
	if Covers(wait, window) {
		return nearlyWhole(window)
	}
	return wait
}

// MaxCheckTime bounds how long a check waits in a run with the given wait. That is longer than the wait,
// because some checks wait slightly past the end of a window that the run covers.
func MaxCheckTime(wait time.Duration) time.Duration { return wait + wait/4 }

// Covers reports whether an observation of length d reaches nearly to the end of the window. It
// returns false for a window of 0, which has no end.
func Covers(d, window time.Duration) bool { return window > 0 && d >= nearlyWhole(window) }

// nearlyWhole leaves a tenth of the window for the claims to reach the store. It returns whole
// milliseconds, which is the precision of a certificate.
func nearlyWhole(window time.Duration) time.Duration {
	return (window / 10 * 9).Truncate(time.Millisecond)
}
