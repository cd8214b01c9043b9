// Package tier lets a test leave work to make check-all, which runs nightly and before a release.
// That suits work that repeats a check on an older server, an older release or more seeds, and
// tests of other tests.
//
// Only make check leaves anything out. Plain go test runs every test that it selects.
package tier

import (
	"os"
	"testing"
)

const (
	// Variable is the environment variable that selects a tier.
	Variable = "ANARCHON_TEST_TIER"
	// Merge is the value of Variable that selects only the checks that must pass before a merge.
	Merge = "merge"
	// SkipPrefix starts the message of [Nightly], so that scripts/testall can count these tests.
	SkipPrefix = "left to make check-all: "
)

// IsMerge reports whether the run is limited to the checks before a merge. Call it during a test,
// because go test's cache does not notice a variable that is read before the tests start.
func IsMerge() bool { return os.Getenv(Variable) == Merge }

// Nightly skips the test if the run is limited to the checks before a merge.
func Nightly(t testing.TB, reason string) {
	t.Helper()
	if IsMerge() {
		t.Skip(SkipPrefix + reason)
	}
}
