package store

import (
	"strings"
	"time"
	"unicode/utf8"
)

// CutError prepares an error message for storage. It replaces invalid UTF-8 and NUL with U+FFFD,
// because some stores cannot hold them, and truncates the result to [MaxErrorLength] characters.
func CutError(s string) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	s = strings.ReplaceAll(s, "\x00", "\uFFFD")
	if len(s) <= MaxErrorLength {
		return s
	}

	n := 0
	for i := range s {
		if n == MaxErrorLength {
			return s[:i]
		}
		n++
	}
	return s
}

// clip shortens a value for an error message, at a character boundary.
func clip(s string) string {
	const maxBytes = 60
	if len(s) <= maxBytes {
		return s
	}

	cut := maxBytes
	for cut > 0 && !utf8.RuneStart(s[cut]) {
		cut--
	}
	return s[:cut] + "…"
}

// FormatDuration formats d without trailing zero units: "5m" and "24h" instead of "5m0s" and
// "24h0m0s". time.ParseDuration accepts both forms. Use it to display any duration that can be a
// minute or longer.
func FormatDuration(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}
