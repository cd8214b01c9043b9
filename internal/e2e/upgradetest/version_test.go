package upgradetest

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	moduleversion "github.com/anarchon-go/anarchon/internal/version"
)

// changelogRelease matches the heading of a release, and captures its number and its commit.
var changelogRelease = regexp.MustCompile("(?m)^## (\\S+)\n\nCommit `([0-9a-f]+)`")

// TestVersion checks that every plugin reports the module's version, and that this version is above
// each release's number and above what the release's plugins report. Plugin.MinVersion needs both.
func TestVersion(t *testing.T) {
	t.Parallel()
	for _, plugin := range current.plugins(t) {
		if got := describe(t, current.plugin(t, plugin)).Version; got != moduleversion.Number {
			t.Errorf("plugin %s reports version %s, want %s", plugin, got, moduleversion.Number)
		}
	}

	sections := changelogRelease.FindAllStringSubmatch(readFile(t, filepath.Join(current.dir(t), "CHANGELOG.md")), -1)
	forEachRelease(t, func(t *testing.T, release *version) {
		i := slices.IndexFunc(sections, func(m []string) bool { return strings.HasPrefix(m[2], release.name) })
		if i < 0 {
			t.Fatalf("CHANGELOG.md has no numbered section that starts with: Commit `%s`", release.name)
		}

		numbers := []string{sections[i][1]}
		for _, plugin := range release.plugins(t) {
			numbers = append(numbers, describe(t, release.plugin(t, plugin)).Version)
		}

		for _, number := range numbers {
			if slices.Compare(parseNumber(t, moduleversion.Number), parseNumber(t, number)) <= 0 {
				t.Fatalf("the version is %s, want one above %s; raise Number in internal/version", moduleversion.Number, number)
			}
		}
	})
}

func parseNumber(t *testing.T, number string) []int {
	t.Helper()
	n := make([]int, 3)
	if _, err := fmt.Sscanf(number, "%d.%d.%d", &n[0], &n[1], &n[2]); err != nil {
		t.Fatalf("version %q: %v", number, err)
	}
	return n
}
