package textutil

import "unicode/utf8"

// Clip truncates s to at most maxBytes bytes at a character boundary, and appends "…" if it removed
// anything.
func Clip(s string, maxBytes int) string {
	if len(s) <= maxBytes {
		return s
	}
	return string(TrimPartialRune([]byte(s[:maxBytes]))) + "…"
}

// TrimPartialRune removes the incomplete character that truncation may have left at the end of text.
func TrimPartialRune(text []byte) []byte {
	for i := max(0, len(text)-utf8.UTFMax); i < len(text); i++ {
		if !utf8.FullRune(text[i:]) {
			return text[:i]
		}
	}
	return text
}
