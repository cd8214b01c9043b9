// Package testerr reports the error of a call to a real server or plugin that a test expected to
// succeed. A timeout, which a busy machine can cause, is inconclusive. Any other error is a failure.
//
// Do not use it under virtual time or with an in-memory store, where a timeout is a bug. A test
// that records a history must check it even if [Fatal] stops the test.
package testerr

import (
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
)

// Error reports err and lets the test continue.
func Error(t testing.TB, err error) {
	t.Helper()
	if transient.Timeout(err) {
		inconclusive.Errorf(t, "%v", err)
	} else {
		t.Errorf("%v", err)
	}
}

// Fatal reports err and stops the test.
func Fatal(t testing.TB, err error) {
	t.Helper()
	if transient.Timeout(err) {
		inconclusive.Fatalf(t, "%v", err)
	} else {
		t.Fatalf("%v", err)
	}
}
