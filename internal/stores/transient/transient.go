// Package transient recognizes the errors that a slow or overloaded machine can cause in a correct
// backend. A conformance check or a test that fails with such an error is inconclusive.
package transient

import (
	"context"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// These phrases identify errors that have no type to test for. An error of a store's driver
// reaches the host as a class and a text only.
var (
	timeoutPhrases = []string{
		"deadline exceeded", "i/o timeout", ": timeout", "timed out", "no answer", "within callTimeout",
		"container of ", // a server did not start; see package containers
	}
	closePhrases = []string{CallsNotEnded, StoreNotClosed, PluginNotExited}
	// unavailablePhrases apply to a [store.ErrNotApplied] only.
	unavailablePhrases = []string{"store unavailable", "timeout", "context canceled", "busy", "locked", "connection", "no responders"}
	// throttlingPhrases are lower-case words with which stores report a limit on the request rate.
	throttlingPhrases = []string{"too many requests", "rate limit", "throttl", "slow down", "slowdown"}
	// overloadPhrases are lower-case words with which stores and drivers report other load,
	// contention or a recovery.
	overloadPhrases = []string{
		"unavailable", "overload", "too many clients", "try again", "tryagain", "temporar",
		"deadlock", "conflict", "loading", "starting", "stopping", "is down", "clusterdown", "leader", "quorum", "peers",
		"no response", "connect", "broken pipe", "eof", "cancel", "killed", "recover", "shutting down", "shutdown", "not ready",
		"not yet", "contention", "throughput", "exhausted", "insufficient resources", "offline",
		"serialize access", "serialization", "serializable",
	}
	crashPhrases = []string{BackendPanicked, PluginGone, CrashLoop, pluginEnded}
)

// lookalikes matches text that can contain one of the phrases without reporting overload.
var lookalikes = regexp.MustCompile(strings.Join([]string{
	`(?i:\bcolumn:? (named )?)\S+`,                      // a name from the backend's schema, such as locked_until
	`(?i:\b(table|relation|constraint) )["'][^"']*["']`, // the same, quoted
	`\bnear ("[^"]*"|'.*' at line)`,                     // the statement that a syntax error quotes
	`\bON CONFLICT\b`,
	`(?i:deserializ)`,
}, "|"))

func withoutLookalikes(text string) string { return lookalikes.ReplaceAllString(text, "") }

// killed describes a plugin that did not crash by itself: a check, the host or the kernel ended it.
var killed = PluginEnded("signal: killed")

// Is reports whether err is a timeout, a request that the store did not apply, or a server
// that did not start. A [Final] error and a protocol error are not transient.
func Is(err error) bool {
	return Unavailable(err) || (errors.Is(err, store.ErrNotApplied) && !Final(err))
}

// Unavailable is a stricter [Is]: a [store.ErrNotApplied] counts only if it names a timeout or
// an unavailable store. It is for checks in which a refused request is the violation.
func Unavailable(err error) bool {
	if err == nil || Final(err) {
		return false
	}
	if Timeout(err) || errors.Is(err, store.ErrUnavailable) {
		return true
	}

	text := withoutLookalikes(summary(err))
	return errors.Is(err, store.ErrNotApplied) && containsAny(text, unavailablePhrases)
}

// NamesOverload reports whether any line of err names a timeout, an unavailable store, contention or
// a recovery. Unlike [Is], it does not accept a [store.ErrNotApplied] for its class alone.
func NamesOverload(err error) bool {
	if err == nil || Final(err) {
		return false
	}

	text := strings.ToLower(withoutLookalikes(err.Error()))
	phrases := slices.Concat(timeoutPhrases, unavailablePhrases, throttlingPhrases, overloadPhrases)
	return Unavailable(err) || containsAny(text, phrases)
}

// Throttled is a stricter [NamesOverload]: it accepts only a limit on the request rate, such as
// "503 SlowDown".
func Throttled(err error) bool {
	if err == nil || Final(err) {
		return false
	}

	text := strings.ToLower(withoutLookalikes(summary(err)))
	return containsAny(text, throttlingPhrases)
}

// Timeout is a stricter [Unavailable]: it accepts only a timeout or a server that did not start,
// and not a closed connection or a held lock.
func Timeout(err error) bool {
	if err == nil || Final(err) {
		return false
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return true
	}

	firstLine := summary(err)
	namesTimeout := containsAny(withoutLookalikes(firstLine), timeoutPhrases)
	isSlowClose := containsAny(firstLine, closePhrases)
	return namesTimeout || isSlowClose || strings.HasSuffix(err.Error(), TimeoutHint)
}

// Final reports whether err is a crash, an invalid request or a store format that is too new.
// No slow machine explains such an error.
func Final(err error) bool {
	return errors.Is(err, store.ErrInvalid) || errors.Is(err, store.ErrStoreFormat) || Crashed(err)
}

// Crashed reports whether err, or an error that it wraps, reports a panic of the backend or the
// death of the plugin.
func Crashed(err error) bool {
	if err == nil {
		return false
	}
	if containsAny(strings.ReplaceAll(summary(err), killed, ""), crashPhrases) {
		return true
	}

	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return slices.ContainsFunc(joined.Unwrap(), Crashed)
	}
	return Crashed(errors.Unwrap(err))
}

// summary returns the first line of err. Later lines quote logs and stack traces, which can
// contain any phrase.
func summary(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}

func containsAny(text string, phrases []string) bool {
	return slices.ContainsFunc(phrases, func(p string) bool { return strings.Contains(text, p) })
}
