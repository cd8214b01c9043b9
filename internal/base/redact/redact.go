// Package redact hides secrets in logs and in the texts that the history keeps of failed runs.
// It replaces only the secret, so that the cause stays readable:
//
//	dial postgres://app:[secret]@db/jobs: connection refused
//
// Redact a text before truncating it, because half of a secret is no longer recognized.
package redact

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"
)

// Mask replaces a secret.
const Mask = "[secret]"

// span is the position of a secret in a text, in bytes. end is exclusive.
type span struct{ start, end int }

// Passwords returns text without the passwords and tokens of its URLs and connection strings.
func Passwords(text string) string {
	return mask(text, findCredentials(text))
}

// Error is like [Passwords] for the text of an error, and also shortens it to maxRunes characters. It
// drops the middle, because a wrapped error has its cause at the end.
func Error(text string, maxRunes int) string {
	text = Passwords(text)
	if utf8.RuneCountInString(text) <= maxRunes {
		return text
	}

	runes := []rune(text)
	half := maxRunes / 2
	return string(runes[:half-1]) + "…" + string(runes[len(runes)-half:])
}

// findCredentials returns the positions of the secrets that can be recognized from text alone.
func findCredentials(text string) []span {
	return slices.Concat(findPasswords(text), findTokens(text))
}

// mask replaces the spans of text. Spans that overlap or touch get one mask, so that no secret
// survives in part because another one was replaced first.
func mask(text string, spans []span) string {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.start, b.start) })

	var masked strings.Builder
	done := 0
	for _, s := range spans {
		if s.start == s.end {
			continue
		}
		if s.start > done || masked.Len() == 0 {
			masked.WriteString(text[done:s.start])
			masked.WriteString(Mask)
		}
		done = max(done, s.end)
	}
	return masked.String() + text[done:]
}

// findAll returns the position of each occurrence of part in text, including those that overlap.
func findAll(text, part string) []span {
	var found []span
	for from := 0; from < len(text); {
		n := strings.Index(text[from:], part)
		if n < 0 {
			break
		}
		found = append(found, span{from + n, from + n + len(part)})
		from += n + 1
	}
	return found
}
