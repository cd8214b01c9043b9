package yamlkeys

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// explainSyntaxError adds a likely cause to a parser error, because the parser's messages do not
// name common copy-and-paste damage: a wrong encoding, Markdown fences, tabs and non-ASCII spaces.
// If it finds no such cause, it returns err unchanged.
func explainSyntaxError(file []byte, err error) error {
	lineNumber := 0
	for line := range bytes.Lines(file) {
		lineNumber++
		text := strings.TrimRightFunc(string(line), unicode.IsSpace)
		content := strings.TrimLeftFunc(text, unicode.IsSpace)
		indent := text[:len(text)-len(content)]

		switch {
		case !utf8.Valid(line):
			return fmt.Errorf("line %d: %s is not UTF-8; save the file as UTF-8 (%w)", lineNumber, describeInvalidByte(line), err)
		case strings.HasPrefix(content, "```"):
			return fmt.Errorf("line %d: ``` is a Markdown code fence, not YAML; remove the opening and closing fences (%w)", lineNumber, err)
		case strings.HasPrefix(content, "#"): // ignore comments
		case strings.Contains(indent, "\t"):
			return fmt.Errorf("line %d: indented with a tab; YAML allows only spaces (%w)", lineNumber, err)
		default:
			if i := strings.IndexFunc(text, isOddSpace); i >= 0 {
				r, _ := utf8.DecodeRuneInString(text[i:])
				column := utf8.RuneCountInString(text[:i]) + 1
				return fmt.Errorf("line %d: the space in column %d is %U; replace it with an ASCII space (%w)", lineNumber, column, r, err)
			}
		}
	}
	return err
}

func isOddSpace(r rune) bool { return r > unicode.MaxASCII && unicode.IsSpace(r) }

// describeInvalidByte describes the first invalid UTF-8 byte in line and the text before it.
func describeInvalidByte(line []byte) string {
	i := 0
	for i < len(line) {
		r, size := utf8.DecodeRune(line[i:])
		if r == utf8.RuneError && size == 1 {
			break
		}
		i += size
	}

	before := line[:i]
	if len(before) > 20 {
		before = before[bytes.LastIndexByte(before, ' ')+1:]
	}
	return fmt.Sprintf("the byte 0x%x after %q", line[i], strings.TrimSpace(string(before)))
}
