// Package doctest checks the documentation against the repository: links and anchors resolve,
// commands name existing targets and paths, and included code matches its source file.
package doctest

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"
)

const root = "../.."

// document holds the parts of a Markdown file that the tests check.
type document struct {
	path    string // relative to the module root, with slashes
	links   []link
	anchors map[string]bool
	blocks  []block
}

type link struct {
	target string
	line   int
}

// block is a fenced code block.
type block struct {
	info string // the info string after the opening fence, e.g. "go"
	text string // the content, including the final newline
	line int    // the line number of the opening fence
	file string // PATH from a <!-- file: PATH --> marker above the fence, or ""
}

var (
	fencePattern   = regexp.MustCompile("^ {0,3}(```+|~~~+) *([^`]*)$")
	headingPattern = regexp.MustCompile(`^ {0,3}#{1,6} +(.*?)(?: +#+)? *$`)
	linkPattern    = regexp.MustCompile(`\]\(<?([^()\s<>]+(?:\([^()\s]*\)[^()\s]*)?)>?(?: +"[^"]*")?\)`)
	refPattern     = regexp.MustCompile(`^ {0,3}\[[^\]]+\]: +(\S+)`)
	htmlPattern    = regexp.MustCompile(`(?:href|src)="([^"]+)"`)
	anchorPattern  = regexp.MustCompile(`<a (?:id|name)="([^"]+)"`)
	codePattern    = regexp.MustCompile("`[^`]*`")
	markerPattern  = regexp.MustCompile(`^<!-- file: (\S+) -->$`)
	textPattern    = regexp.MustCompile(`!?\[([^\]]*)\]\([^)]*\)`)
)

func parse(name, text string) document {
	d := document{path: name, anchors: map[string]bool{}}
	var open *block // the current fenced block, or nil
	var fence, marker string
	seen := map[string]int{} // the number of headings so far with each slug

	for i, line := range strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n") {
		if open != nil {
			if closesFence(line, fence) {
				d.blocks = append(d.blocks, *open)
				open = nil
			} else {
				open.text += line + "\n"
			}
			continue
		}

		if m := fencePattern.FindStringSubmatch(line); m != nil {
			fence = m[1]
			open = &block{info: strings.TrimSpace(m[2]), line: i + 1, file: marker}
			marker = ""
			continue
		}
		if m := markerPattern.FindStringSubmatch(line); m != nil {
			marker = m[1]
			continue
		}

		if m := headingPattern.FindStringSubmatch(line); m != nil {
			slug := slug(m[1])
			if n := seen[slug]; n > 0 {
				d.anchors[slug+"-"+strconv.Itoa(n)] = true
			} else {
				d.anchors[slug] = true
			}
			seen[slug]++
		}
		for _, m := range anchorPattern.FindAllStringSubmatch(line, -1) {
			d.anchors[m[1]] = true
		}

		line = codePattern.ReplaceAllString(line, "``") // a link in a code span is only text
		for _, p := range []*regexp.Regexp{linkPattern, refPattern, htmlPattern} {
			for _, m := range p.FindAllStringSubmatch(line, -1) {
				d.links = append(d.links, link{m[1], i + 1})
			}
		}
	}
	return d
}

// closesFence reports whether line ends the block that fence opened.
func closesFence(line, fence string) bool {
	line = strings.TrimSpace(line)
	return strings.HasPrefix(line, fence) && strings.Trim(line, fence[:1]) == ""
}

// slug returns the anchor that GitHub generates for a heading.
func slug(heading string) string {
	heading = textPattern.ReplaceAllString(heading, "$1")
	var b strings.Builder
	for _, r := range strings.ToLower(strings.TrimSpace(heading)) {
		switch {
		case r == ' ':
			b.WriteByte('-')
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			b.WriteRune(r)
		}
	}
	return b.String()
}

// documents returns every Markdown file of the repository, by path.
func documents(t *testing.T) map[string]document {
	t.Helper()
	skippedDirs := []string{"bin", "report", "testdata", "node_modules"}
	found := map[string]document{}
	err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		isSkipped := strings.HasPrefix(d.Name(), ".") || slices.Contains(skippedDirs, d.Name())
		if d.IsDir() && p != root && isSkipped {
			return filepath.SkipDir
		}
		if d.IsDir() || filepath.Ext(p) != ".md" {
			return nil
		}

		text, err := os.ReadFile(p)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, p)
		if err != nil {
			return err
		}
		name := filepath.ToSlash(rel)
		found[name] = parse(name, string(text))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"README.md", "docs/backends/protocol.md"} {
		if _, ok := found[name]; !ok {
			t.Fatalf("%s is missing", name)
		}
	}
	return found
}

// at converts a path relative to the repository root to one relative to the test's directory.
func at(name string) string { return filepath.Join(root, filepath.FromSlash(path.Clean(name))) }
