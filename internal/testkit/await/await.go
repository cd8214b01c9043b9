// Package await lets tests wait for conditions and for answers from a store.
//
// A stalled machine can cause any timeout, so every function reports its timeout
// through package inconclusive. Wait only for something to happen, and check its
// value afterwards: a wrong value must fail the test conclusively.
package await

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
)

// Timeout is how long the functions of this package wait by default. It is long
// enough for a busy machine.
const Timeout = time.Minute

const pollInterval = 10 * time.Millisecond

// Until polls condition until it returns true, and ends the test after [Timeout].
// The failure message includes what, which describes the awaited event.
func Until(t testing.TB, what string, condition func() bool) {
	t.Helper()
	Within(t, what, Timeout, condition)
}

// Within is like [Until] with the given timeout.
func Within(t testing.TB, what string, timeout time.Duration, condition func() bool) {
	t.Helper()
	if !poll(timeout, condition) {
		inconclusive.Fatalf(t, "timed out after %v waiting for: %s", timeout, what)
	}
}

// Success calls try until it returns nil. It ends the test with the last error
// after [Timeout], or as soon as the test has failed for another reason.
func Success(t testing.TB, what string, try func() error) {
	t.Helper()
	var err error
	ended := poll(Timeout, func() bool {
		err = try()
		return err == nil || t.Failed()
	})

	if !ended {
		inconclusive.Fatalf(t, "timed out after %v waiting for: %s: %v", Timeout, what, err)
	} else if err != nil {
		t.FailNow()
	}
}

// poll reports whether condition returned true before the timeout.
func poll(timeout time.Duration, condition func() bool) bool {
	for deadline := time.Now().Add(timeout); !condition(); time.Sleep(pollInterval) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}
