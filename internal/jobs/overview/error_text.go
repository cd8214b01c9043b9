package overview

import "strings"

// ShortenError returns a run's error as one line of at most maxLen characters, without stack traces.
// Of a longer error it keeps the start, which names the operation or the exit status, and three times
// as much of the end, where a wrapped error and the output of a command have the cause.
func ShortenError(s string, maxLen int) string {
	var lines []string
	for line := range strings.Lines(TrimStacks(s, 0)) {
		line = strings.TrimSpace(line)
		if line != "" {
			lines = append(lines, strings.ReplaceAll(line, "\t", " "))
		}
	}

	text := []rune(strings.Join(lines, " | "))
	if len(text) <= maxLen {
		return string(text)
	}

	head := maxLen / 4
	tail := maxLen - head - 1
	return string(text[:head]) + "…" + string(text[len(text)-tail:])
}
