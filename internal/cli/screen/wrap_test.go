package screen

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

func TestLayOut(t *testing.T) {
	for name, c := range map[string]struct{ line, want string }{
		"empty":           {"", ""},
		"prose":           {"warning: one two three four five six", "warning: one two three four\n  five six"},
		"step":            {"  1. one two three four five six seven", "  1. one two three four five\n     six seven"},
		"label":           {"  got:  one two three four five six", "  got:  one two three four\n        five six"},
		"long word":       {"see https://example.com/a/very/long/path now", "see\n  https://example.com/a/very/long/path\n  now"},
		"wide":            {"日本語日本語日本 日本語日本語日本", "日本語日本語日本\n  日本語日本語日本"},
		"escape":          {"a red\x1b[31m\tword", `a red\x1b[31m    word`},
		"command":         {"\tanarchon certify -plugin . -remove 'a,\tb'", "    anarchon certify -plugin . -remove 'a,\tb'"},
		"escaped command": {"\trm 'a\x1b'", `    rm 'a\x1b'`},
		"no command":      {"x, run `echo hello`: GRANT ALL", "x, run `echo hello`: GRANT ALL"},
	} {
		if got := strings.Join(layOut(c.line, 30), "\n"); got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, c.want)
		}
	}
}

func TestWrappedProseKeepsItsWordsAndFits(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		words := make([]string, 1+random.IntN(40))
		for i := range words {
			words[i] = strings.Repeat("é", 1+random.IntN(30))
		}
		limit := 1 + random.IntN(100)

		rows := layOut(strings.Join(words, " "), limit)
		if got := strings.Fields(strings.Join(rows, "\n")); !slices.Equal(got, words) {
			t.Fatalf("words = %q, want %q", got, words)
		}
		for _, row := range rows {
			if textutil.Columns(row) > limit && len(strings.Fields(row)) > 1 {
				t.Fatalf("the row %q is wider than %d columns", row, limit)
			}
		}
	}
}

func FuzzLayOut(f *testing.F) {
	f.Add("  1. red\x1b[31m\r", 20)
	f.Add("\trm \u009b\ta", 0)
	f.Fuzz(func(t *testing.T, line string, limit int) {
		line, _, _ = strings.Cut(line, "\n")
		for _, row := range layOut(line, max(1, limit)) {
			if strings.ContainsFunc(strings.ReplaceAll(row, "\t", ""), unicode.IsControl) {
				t.Errorf("the row %q has a control character", row)
			}
		}
	})
}
