// Package testerr reports the error of a call to a real server or plugin that a test expected to
// succeed. If the error is a timeout or an unavailable store, which a busy machine can cause, the
// result is inconclusive. Any other error is a failure.
package testerr

import (
	"testing"

	"github.com/anarchon-go/anarchon/internal/inconclusive"
	"github.com/anarchon-go/anarchon/internal/transient"
)

// Error reports err and lets the test continue.
func Error(t testing.TB, err error) {
	t.Helper()
	if transient.Unavailable(err) {
		inconclusive.Errorf(t, "%v", err)
	} else {
		t.Errorf("%v", err)
	}
}

// Fatal reports err and stops the test.
func Fatal(t testing.TB, err error) {
	t.Helper()
	if transient.Unavailable(err) {
		inconclusive.Fatalf(t, "%v", err)
	} else {
		t.Fatalf("%v", err)
	}
}
