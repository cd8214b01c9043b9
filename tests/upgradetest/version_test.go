package upgradetest

import (
	"fmt"
	"slices"
	"testing"

	moduleversion "github.com/anarchon-go/anarchon/internal/base/version"
)

// TestVersion checks that every plugin reports the module's version, and that this version is above
// the previous release's number and above what the release's plugins report. Plugin.MinVersion needs both.
func TestVersion(t *testing.T) {
	t.Parallel()
	for _, plugin := range current.plugins(t) {
		if got := describe(t, current.plugin(t, plugin)).Version; got != moduleversion.Number {
			t.Errorf("plugin %s reports version %s, want %s", plugin, got, moduleversion.Number)
		}
	}

	number, _ := readChangelog(t)
	numbers := []string{number}
	for _, plugin := range previous.plugins(t) {
		numbers = append(numbers, describe(t, previous.plugin(t, plugin)).Version)
	}

	for _, number := range numbers {
		if slices.Compare(parseNumber(t, moduleversion.Number), parseNumber(t, number)) <= 0 {
			t.Fatalf("the version is %s, want one above %s; raise Number in internal/base/version", moduleversion.Number, number)
		}
	}
}

func parseNumber(t *testing.T, number string) []int {
	t.Helper()
	n := make([]int, 3)
	if _, err := fmt.Sscanf(number, "%d.%d.%d", &n[0], &n[1], &n[2]); err != nil {
		t.Fatalf("version %q: %v", number, err)
	}
	return n
}
