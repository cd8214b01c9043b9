// Package tier divides the tests into two tiers. The first runs before a merge. The second runs nightly
// and before a release, and suits work that repeats a check on an older server, an older release or
// more seeds, and tests of other tests.
//
//	go test ./core/...                           the first tier, reduced by [IsReduced] and [Slow]
//	ANARCHON_TEST_TIER=merge go test ./core/...  the whole first tier, as with make check
//	ANARCHON_TEST_TIER=all go test ./core/...    both tiers, as with every make target except make check
//	go test ./core/... -run TestMutants          both tiers, because the tests are selected by name
//
// With both tiers, a few packages need a longer -timeout than Go's default.
package tier

import (
	"flag"
	"os"
	"testing"
)

const (
	// Variable is the environment variable that selects the tiers.
	Variable = "ANARCHON_TEST_TIER"
	// Merge is the value of Variable that selects only the first tier, even with -run.
	Merge = "merge"
	// All is the value of Variable that selects both tiers.
	All = "all"
	// SkipPrefix starts the message of [Nightly], so that scripts/testall can count these tests.
	SkipPrefix = "left to make check-all, or set " + Variable + "=" + All + ": "
)

// IsMerge reports whether the run is limited to the first tier. Call it during a test, because
// go test's cache does not notice a variable that is read before the tests start.
func IsMerge() bool {
	if variable := os.Getenv(Variable); variable != "" {
		return variable != All
	}

	run := flag.Lookup("test.run")
	isSelectedByName := run != nil && run.Value.String() != ""
	return !isSelectedByName
}

// Nightly skips the test if the run is limited to the first tier.
func Nightly(t testing.TB, reason string) {
	t.Helper()
	if IsMerge() {
		t.Skip(SkipPrefix + reason)
	}
}

// isPlain reports whether neither the variable nor -run selects the tests. Such a run must stay well
// within Go's default timeout on a laptop.
func isPlain() bool { return os.Getenv(Variable) == "" && IsMerge() }

// IsReduced reports whether a test should use few seeds or repetitions, as it does under -short and
// under plain go test.
func IsReduced() bool { return testing.Short() || isPlain() }

// Slow skips a test of the first tier under plain go test. Every make target runs the test.
func Slow(t testing.TB, reason string) {
	t.Helper()
	if isPlain() {
		t.Skipf("left to make check, or set %s=%s: %s", Variable, Merge, reason)
	}
}
