//go:build linux || darwin

package shell

import (
	"bytes"
	"cmp"
	"regexp"
	"strconv"
)

// hunkHeader matches the start of a hunk, with its numbers of old and new lines. An omitted number is 1.
var hunkHeader = regexp.MustCompile(`^@@ -\d+(?:,(\d{1,9}))? \+\d+(?:,(\d{1,9}))? @@`)

// diffLength returns the length of the unified diff whose line "+++ NAME" starts text, or 0. That line
// and the added lines can look like traces. An incomplete hunk does not count, because the lines after
// the output of "diff | head" can be real traces.
func diffLength(text []byte) int {
	if !bytes.HasPrefix(text, []byte("+++ ")) {
		return 0
	}

	text = text[:min(len(text), lookaheadBytes)]
	_, rest, _ := bytes.Cut(text, []byte("\n"))
	if !hunkHeader.Match(rest) {
		return 0
	}

	for isComplete := true; isComplete; {
		rest, isComplete = skipHunk(rest)
	}
	return len(text) - len(rest)
}

// skipHunk returns what follows the complete hunk that starts text. Without such a hunk it returns text.
func skipHunk(text []byte) (rest []byte, isComplete bool) {
	header := hunkHeader.FindSubmatch(text)
	if header == nil {
		return text, false
	}
	oldLines, _ := strconv.Atoi(cmp.Or(string(header[1]), "1")) // hunkHeader matches only valid numbers
	newLines, _ := strconv.Atoi(cmp.Or(string(header[2]), "1"))

	_, rest, _ = bytes.Cut(text, []byte("\n"))
	for oldLines != 0 || newLines != 0 {
		if len(rest) == 0 {
			return text, false
		}

		switch rest[0] {
		case ' ':
			oldLines--
			newLines--
		case '-':
			oldLines--
		case '+':
			newLines--
		case '\\': // No newline at end of file
		default:
			return text, false
		}
		_, rest, _ = bytes.Cut(rest, []byte("\n"))
	}

	// If a trace follows, earlier traces may have taken the place of missing lines.
	if bytes.HasPrefix(rest, []byte("+")) && hasPrefix(rest) {
		return text, false
	}
	return rest, true
}
