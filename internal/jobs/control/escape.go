package control

import (
	"fmt"
	"hash/fnv"
	"regexp"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// The store keeps the text of users in the same fields as the phrases that anarchon parses. The
// functions of this file change such a text before it is stored, so that no release takes it for a
// phrase. Readers do not undo the change, and a text that resembles no phrase is stored as it is.

// EscapeError returns the error of a handler as it is stored.
func EscapeError(text string) string {
	if NamesOperator(text) || strings.HasPrefix(text, NotRetried) {
		return "error: " + text
	}
	return text
}

// forAllPhrase matches store.ForAll wherever [WasForAll] could find it, once the store has joined the
// author, the reason and the name of the person who resumed.
var forAllPhrase = regexp.MustCompile(store.ForAll + `(?:[:;]|$)`)

// EscapePauseText returns the author or the reason of a pause by name as it is stored:
// "ops, all jobs" becomes "ops; all jobs". The length does not change.
func EscapePauseText(text string) string {
	return forAllPhrase.ReplaceAllStringFunc(text, withSemicolon)
}

// withSemicolon replaces the comma with which phrase begins.
func withSemicolon(phrase string) string { return ";" + phrase[len(","):] }

const (
	// maxRetryRequesterBytes is the length of the longest RetryRequester.
	maxRetryRequesterBytes = len("retry 999")
	// MaxInstanceBytes is the length of the longest name of an instance that leaves room for the rest
	// of the holder's name of any retry.
	MaxInstanceBytes = store.MaxNameBytes - len(AskedBy) - maxRetryRequesterBytes - len(rerunPrefix+"2026-12-31T20:00:00.001Z)")
)

// EscapeInstance returns the name of an instance as it is stored. A name that is too long or contains a
// phrase of [FormatHolder] is changed, and ends with a hash of the original so that it stays unique.
func EscapeInstance(name string) string {
	escaped := strings.ReplaceAll(name, AskedBy, withSemicolon(AskedBy))
	escaped = strings.ReplaceAll(escaped, strings.TrimSpace(rerunPrefix), "(repeats-slot")
	if escaped == name && len(name) <= MaxInstanceBytes {
		return name
	}

	hash := fnv.New64a()
	fmt.Fprint(hash, name)
	suffix := fmt.Sprintf("~%016x", hash.Sum64())
	return Truncate(escaped, MaxInstanceBytes-len(suffix)) + suffix
}

// FormatManualHolder is [FormatHolder] for a run that a person has requested, which must not read as a retry.
func FormatManualHolder(instance, who, why string, repeats int64) string {
	if MayBeRetryRequester(Truncate(who, maxRetryRequesterBytes)) {
		who = `"` + who + `"`
	}

	requester := FormatRequester(who, why)
	requester = strings.ReplaceAll(requester, AskedBy+retryWord, withSemicolon(AskedBy)+retryWord)
	return FormatHolder(instance, requester, repeats)
}
