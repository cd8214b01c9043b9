// Package inconclusive lets a test report that it reached no conclusion, because a wait timed
// out, a server did not start or the machine stalled. The test runner (scripts/testall)
// retries such results and no others. A wrong value or a violated requirement is never
// inconclusive.
//
// Under plain go test, and when the runner does not retry, an inconclusive result is an
// ordinary failure. A runner that retries names a file in [FileVariable]. The result is then
// appended to that file and does not mark the test as failed, so that the status of the test
// still shows whether it found a real failure, before or after the timeout. The runner fails
// a task that stays inconclusive.
//
// make test-servers, make check and make check-all rerun a package or variant only if it has such a
// result and no failure: alone, with the same seed, and at most twice. The summary lists every retry,
// and a test that is skipped in its retry fails the run. make test reruns no package. The conformance
// suite, however, repeats a disturbed check by itself, alone and at most twice, and records that in the
// check's result.
//
// If a call to a real server should succeed, pass its error to package testerr.
package inconclusive

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// The environment variables that the runner sets.
const (
	// FileVariable names the file to which each [Record] is appended as a line of JSON.
	FileVariable = "ANARCHON_TEST_INCONCLUSIVE"
	// SeedVariable holds the seed that [Seed] returns.
	SeedVariable = "ANARCHON_TEST_SEED"
)

// Record describes one inconclusive result.
type Record struct {
	Test    string
	Reason  string
	Retried bool // the test has retried by itself; see [LogRetry]
}

// recordFile is the value of FileVariable. The variable is removed from the environment,
// because a test that runs go test in a child process evaluates the child's exit status.
var recordFile = func() string {
	file := os.Getenv(FileVariable)
	os.Unsetenv(FileVariable)
	return file
}()

// Errorf is like t.Errorf for an inconclusive result. The test continues, and t.Failed may
// remain false.
func Errorf(t testing.TB, format string, args ...any) {
	t.Helper()
	reason := fmt.Sprintf(format, args...)
	if record(t, Record{Reason: reason}) {
		t.Logf("inconclusive: %s", reason)
	} else {
		t.Errorf("inconclusive: %s", reason)
	}
}

// Fatalf is like t.Fatalf for an inconclusive result. It stops the test.
func Fatalf(t testing.TB, format string, args ...any) {
	t.Helper()
	reason := fmt.Sprintf(format, args...)
	if record(t, Record{Reason: reason}) {
		t.Skipf("inconclusive: %s", reason)
	} else {
		t.Fatalf("inconclusive: %s", reason)
	}
}

// LogRetry announces that a test repeats an inconclusive attempt by itself, so that the runner
// lists the retry.
func LogRetry(t testing.TB, reason string) {
	t.Helper()
	record(t, Record{Reason: reason, Retried: true})
	t.Logf("retrying an inconclusive attempt: %s", reason)
}

// Seed returns the seed that the runner chose for this run and keeps for its retries, or a
// random seed if there is none. The seed is never zero.
func Seed() uint64 {
	if seed, err := strconv.ParseUint(os.Getenv(SeedVariable), 10, 63); err == nil && seed != 0 {
		return seed
	}
	return 1 + rand.Uint64N(1<<31)
}

// record appends r to the runner's file and reports whether it did. A test double for
// testing.TB is never recorded, because its failures are what another test expects.
func record(t testing.TB, r Record) bool {
	if _, real := t.(*testing.T); !real || recordFile == "" {
		return false
	}

	// Reading the variable makes it part of the key of go test's result cache. Its value
	// differs in every run, so this result is never replayed as a pass.
	os.Getenv(FileVariable)

	r.Test = t.Name()
	f, err := os.OpenFile(recordFile, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	return json.NewEncoder(f).Encode(r) == nil
}
