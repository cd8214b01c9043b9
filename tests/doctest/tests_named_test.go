package doctest

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestNamedTestsExist checks that every test, conformance check and golden script that
// core/internal/machine/testdata/README.md cites as evidence for a guarantee exists.
func TestNamedTestsExist(t *testing.T) {
	page, err := os.ReadFile(at("core/internal/machine/testdata/README.md"))
	if err != nil {
		t.Fatal(err)
	}

	checks := ""
	for _, list := range []string{"lease.txt", "claim-only.txt"} {
		b, err := os.ReadFile(at("conformance/internal/verdict/" + list))
		if err != nil {
			t.Fatal(err)
		}
		checks += "\n" + string(b)
	}
	tests := testNames(t)

	_, table, _ := strings.Cut(string(page), "## Tests for each guarantee")
	table, _, _ = strings.Cut(table, "\n## ")
	named := 0
	for line := range strings.Lines(table) {
		_, proof, ok := strings.Cut(strings.TrimPrefix(line, "|"), "|")
		if !ok {
			continue
		}

		for _, m := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(proof, -1) {
			name := m[1]
			named++
			_, err := os.Stat(at("core/internal/machine/testdata/" + name + ".txt"))
			isScript := err == nil
			isCheck := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(name) + `( |$)`).MatchString(checks)
			if !tests[name] && !isCheck && !isScript {
				t.Errorf("core/internal/machine/testdata/README.md names %q, which is not a test, a conformance check or a golden script", name)
			}
		}
	}

	if named == 0 {
		t.Error("the table of proofs was not found")
	}
}

func testNames(t *testing.T) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	decl := regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}

		b, err := os.ReadFile(path)
		for _, m := range decl.FindAllSubmatch(b, -1) {
			names[string(m[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}
