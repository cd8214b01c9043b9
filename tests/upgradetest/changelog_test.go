package upgradetest

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// announcedFile lists the facts of the golden files that the current code breaks on purpose. A line has
// the name of the golden file, a space, the fact's key, a tab, and words from the upgrade step in the changelog.
const announcedFile = "testdata/announced.txt"

func announcedBreaks(t *testing.T) facts {
	return parseFacts(readFile(t, announcedFile))
}

// TestAnnouncedBreaks checks that the changelog has an upgrade step for each break that the golden tests accept.
func TestAnnouncedBreaks(t *testing.T) {
	steps := upgradeSteps(t)
	for key, words := range announcedBreaks(t) {
		if words == "" || !strings.Contains(steps, words) {
			t.Errorf("%s: no step under \"Before you upgrade\" since the previous release contains %q; "+
				"add the step to CHANGELOG.md, or delete the line from %s", key, words, announcedFile)
		}
	}
}

// upgradeSteps returns the changelog's text under "Before you upgrade" since the previous release.
func upgradeSteps(t *testing.T) string {
	_, unreleased := readChangelog(t)
	_, steps, _ := strings.Cut(unreleased, "\n### Before you upgrade\n")
	steps, _, _ = strings.Cut(steps, "\n#")
	return steps
}

// readChangelog returns the number of the previous release, and the text above its section.
func readChangelog(t *testing.T) (number, unreleased string) {
	t.Helper()
	const heading = "\n## "
	sections := strings.Split(readFile(t, "../../CHANGELOG.md"), heading)
	namesCommit := regexp.MustCompile(`^[\d.]+\n\n.*` + previous.name)
	i := slices.IndexFunc(sections, namesCommit.MatchString)
	if i < 0 {
		t.Fatalf("CHANGELOG.md has no numbered section whose first line names the commit %s", previous.name)
	}

	number, _, _ = strings.Cut(sections[i], "\n")
	return number, strings.Join(sections[:i], heading)
}
