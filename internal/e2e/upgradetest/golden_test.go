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

var update = flag.Bool("update", false, "record the golden files in testdata from the releases")

// facts describe the behaviour of a version. For example, a key is a command line and
// its value the exit code. A golden file has one key and value per line, separated by a tab.
type facts map[string]string

// checkGolden checks that the current code has every fact in testdata/RELEASE/NAME.txt,
// for all releases. With -update it first records these files by observing the releases.
// The files are never recorded from the current code, so -update cannot hide a break.
//
// Where two releases contradict each other, no code can satisfy both. The newer release
// then decides, but only for the facts that replaceable accepts. It may be nil.
func checkGolden(t *testing.T, name string, observe func(*testing.T, *version) facts, replaceable func(key, value string) bool) {
	t.Helper()
	skipIfShort(t)

	var recorded []facts
	for _, release := range releases {
		path := filepath.Join("testdata", release.name, name+".txt")
		if *update {
			writeFile(t, path, observe(t, release).String())
		}
		text, err := os.ReadFile(path)
		if err != nil || len(text) == 0 {
			t.Fatalf("%s is missing or empty; record it with: go test ./internal/e2e/upgradetest -run '^%s$' -update", path, t.Name())
		}
		recorded = append(recorded, parseFacts(string(text)))
	}

	observed := observe(t, current)
	for i, release := range releases {
		for _, broken := range brokenFacts(recorded[i], recorded[i+1:], observed, replaceable) {
			t.Errorf("release %s: %s", release.name, broken)
		}
	}
}

// brokenFacts describes each fact of a release that was not observed.
func brokenFacts(release facts, newer []facts, observed facts, replaceable func(key, value string) bool) (broken []string) {
	for _, key := range slices.Sorted(maps.Keys(release)) {
		want := release[key]
		contradicts := func(f facts) bool {
			value, ok := f[key]
			return ok && value != want
		}
		if replaceable != nil && replaceable(key, want) && slices.ContainsFunc(newer, contradicts) {
			continue
		}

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
	release := facts{"kept": "1", "changed": "1", "removed": "1", "replaced": "1", "contradicted": "1"}
	newer := facts{"changed": "1", "replaced": "2", "contradicted": "2"}
	observed := facts{"kept": "1", "changed": "2", "replaced": "2", "contradicted": "2", "added": "1"}
	got := brokenFacts(parseFacts(release.String()), []facts{newer}, observed, func(key, _ string) bool { return key != "contradicted" })
	want := []string{"changed: got 2, want 1", "contradicted: got 2, want 1", "removed: missing, want 1"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}
