package doctest

import (
	"strings"
	"testing"
)

// TestGettingStartedEndsWithPostgres applies the diff blocks of the getting-started page to its first
// program, and expects examples/postgres, whose tests run three instances.
func TestGettingStartedEndsWithPostgres(t *testing.T) {
	const page = "docs/start/getting-started.md"
	program := readProgram(t, "examples/reports/main.go")

	for _, b := range parse(page, readPage(t, page)).blocks {
		if b.info != "diff" {
			continue
		}
		for hunk := range strings.SplitSeq(b.text, "@@\n") {
			before, after := splitHunk(hunk)
			if n := strings.Count(program, before); n != 1 {
				t.Fatalf("%s:%d: the program has these lines %d times, want once:\n%s", page, b.line, n, before)
			}
			program = strings.Replace(program, before, after, 1)
		}
	}

	if program != readProgram(t, "examples/postgres/main.go") {
		t.Errorf("the changes in %s do not result in examples/postgres/main.go, but in:\n%s", page, program)
	}
}

// readProgram returns the source of a command after its package comment and clause.
func readProgram(t *testing.T, path string) string {
	t.Helper()
	_, source, _ := strings.Cut(readPage(t, path), "\npackage main\n")
	return source
}

// splitHunk returns the lines of a diff's hunk before and after the change.
func splitHunk(hunk string) (before, after string) {
	for line := range strings.Lines(hunk) {
		marker, text := line[0], line[1:]
		if marker != '+' {
			before += text
		}
		if marker != '-' {
			after += text
		}
	}
	return before, after
}
