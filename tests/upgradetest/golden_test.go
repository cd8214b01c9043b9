package upgradetest

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "record the golden files in testdata from the previous release")

// facts describe the behaviour of a version. For example, a key is a command line and
// its value the exit code. A golden file has one key and value per line, separated by a tab.
type facts map[string]string

// recordedFrom is the key under which a golden file names its release.
const recordedFrom = "# recorded from"

// checkGolden checks that the current code has every fact in testdata/NAME.txt, which holds the facts
// of the previous release, apart from the breaks in [announcedFile].
// With -update it first records the file by observing that release.
// The file is never recorded from the current code, so -update cannot hide a break.
func checkGolden(t *testing.T, name string, observe func(*testing.T, *version) facts) {
	t.Helper()
	skipIfShort(t)
	path := filepath.Join("testdata", name+".txt")

	if *update {
		observed := observe(t, previous)
		observed[recordedFrom] = previous.name
		writeFile(t, path, observed.String())
	}

	text, err := os.ReadFile(path)
	released := parseFacts(string(text))
	isCurrent := released[recordedFrom] == previous.name
	delete(released, recordedFrom)
	if err != nil || !isCurrent || len(released) == 0 {
		t.Fatalf("%s lacks release %s; record it with: go test ./tests/upgradetest -run '^%s$' -update", path, previous.name, t.Name())
	}

	for key := range announcedBreaks(t) {
		if file, fact, _ := strings.Cut(key, " "); file == name {
			delete(released, fact)
		}
	}

	broken := brokenFacts(released, observe(t, current))
	if len(broken) > 0 {
		t.Errorf("these changes break users of the previous release:\n%s\n"+
			"Undo them or, if users gain, give the upgrade step in CHANGELOG.md and list them in %s.", strings.Join(broken, "\n"), announcedFile)
	}
}

// brokenFacts describes each released fact that was not observed.
func brokenFacts(released, observed facts) (broken []string) {
	for _, key := range slices.Sorted(maps.Keys(released)) {
		want := released[key]
		switch got, ok := observed[key]; {
		case !ok:
			broken = append(broken, fmt.Sprintf("%s: missing, want %s", key, want))
		case got != want:
			broken = append(broken, fmt.Sprintf("%s: got %s, want %s", key, got, want))
		}
	}
	return broken
}

func (f facts) String() string {
	var text strings.Builder
	for _, key := range slices.Sorted(maps.Keys(f)) {
		fmt.Fprintf(&text, "%s\t%s\n", key, f[key])
	}
	return text.String()
}

func parseFacts(text string) facts {
	f := facts{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimRight(line, "\r\n"), "\t")
		f[key] = value
	}
	return f
}

func TestBrokenFacts(t *testing.T) {
	released := facts{"kept": "1", "changed": "1", "removed": "1"}
	observed := facts{"kept": "1", "changed": "2", "added": "1"}
	got := brokenFacts(parseFacts(released.String()), observed)
	want := []string{"changed: got 2, want 1", "removed: missing, want 1"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}
