package checks

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

// tierList holds the families and checks that the tier comment of a variant in a conformance.yaml
// names for scripts/testall.
type tierList struct {
	keyword string // "except" or "only"
	names   []string
}

// tierLists returns the lists of the whole repository, by DIRECTORY/VARIANT.
func tierLists(t *testing.T) map[string]tierList {
	t.Helper()
	repository := os.DirFS("../../..")
	comment := regexp.MustCompile(`(?m)^ +([\w-]+): +# tier: nightly (except|only) (.+)$`)

	lists := map[string]tierList{}
	err := fs.WalkDir(repository, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.Name() == ".git" && entry.IsDir() {
			return fs.SkipDir
		}
		if entry.Name() != "conformance.yaml" {
			return nil
		}

		text, err := fs.ReadFile(repository, file)
		for _, match := range comment.FindAllStringSubmatch(string(text), -1) {
			lists[path.Dir(file)+"/"+match[1]] = tierList{keyword: match[2], names: strings.Fields(match[3])}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(lists) == 0 {
		t.Fatal("no conformance.yaml has a tier comment that names checks")
	}
	return lists
}

// selects reports whether one of the names is that of the check or of its family.
func selects(names []string, c kit.Check) bool {
	return slices.Contains(names, c.ID) || slices.Contains(names, c.Family())
}

// wantClockChecks fails unless the tier comment of each variant has the keyword, and selects every
// check that needs a skewed server.
func wantClockChecks(t *testing.T, keyword string, variants ...string) {
	t.Helper()
	lists := tierLists(t)
	for _, variant := range variants {
		list := lists["plugins/"+variant]
		if list.keyword != keyword {
			t.Errorf("the tier comment of %s has the keyword %q, want %q", variant, list.keyword, keyword)
		}

		for _, c := range All() {
			needsSkew := c.Needs&(kit.NeedSkew|kit.NeedClock) != 0
			if needsSkew && !selects(list.names, c) {
				t.Errorf("%s needs a skewed clock; add it to the tier comment of %s", c.ID, variant)
			}
		}
	}
}

// Only a skewed server covers the checks of the store's clock, so each must run there before a merge.
func TestClockChecksRunBeforeAMerge(t *testing.T) {
	wantClockChecks(t, "except", "postgres/skewed", "mysql/skewed")
}

// No other variant of Redis or NATS runs a check of the store's clock that these variants leave out.
func TestClockChecksRunNightly(t *testing.T) {
	wantClockChecks(t, "only", "redis/skewed", "nats/lease-skewed")
}

// A misspelled name selects nothing, so the check would silently run only nightly, or never.
func TestTierCommentsNameChecks(t *testing.T) {
	for variant, list := range tierLists(t) {
		for _, name := range list.names {
			isNamed := func(c kit.Check) bool { return selects([]string{name}, c) }
			if !slices.ContainsFunc(All(), isNamed) {
				t.Errorf("the tier comment of %s names %q, which is neither a family nor a check", variant, name)
			}
		}
	}
}
