// Package claimonly finds the settings of a job that a claim-only store ignores. It is a support package
// that gives the scheduler, anarchon cron, doctor and certify the same warning.
package claimonly

import (
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Timing has the fields of core.Timing, which this package cannot import because core imports it.
// Callers convert with Timing(t), so the compiler keeps the two types equal.
type Timing struct {
	Jitter           time.Duration
	MaxLate          time.Duration
	Lease            time.Duration
	Heartbeat        time.Duration
	CatchUp          time.Duration
	Overlap          store.Overlap
	MaxAttempts      int
	HistorySize      int
	StopTimeout      time.Duration
	NoCatchUpWhenNew bool
	RetryFor         time.Duration
}

// IgnoredWarning returns a warning about the settings in t that a store of the given kind ignores, or
// "" if there are none. Pass t before core's built-in defaults are applied, so that they cause no warning.
// The text contains no values, so jobs that set the same fields get the same text. RetryFor has its own
// warning, which core.CheckTiming returns.
func IgnoredWarning(t Timing, kind store.Kind) string {
	if kind != store.KindClaimOnly {
		return ""
	}

	t.RetryFor = 0
	ignored, _ := SplitGuarantees(t)
	if t.Lease != 0 {
		ignored = append(ignored, "lease")
	}
	if t.Heartbeat != 0 {
		ignored = append(ignored, "heartbeat")
	}

	if len(ignored) == 0 {
		return ""
	}
	return Describe(ignored)
}

// Describe returns the message that a claim-only store ignores the given settings, with its remedy.
func Describe(settings []string) string {
	return "the store is claim-only, so it ignores " + strings.Join(settings, " and ") + "; use a lease store, or change the job's settings"
}

// SplitGuarantees lists the settings in t that ask for a guarantee that only a lease store gives, and
// returns t without them. Lease and Heartbeat are not among them, because they only tune a lease.
func SplitGuarantees(t Timing) (settings []string, rest Timing) {
	if t.Overlap == store.OverlapSkip {
		settings = append(settings, "overlap=skip (runs can overlap)")
		t.Overlap = 0
	}
	if t.CatchUp > 0 {
		settings = append(settings, "catch-up (a missed slot does not run)")
		t.CatchUp = 0
	}
	if t.MaxAttempts > 1 {
		settings = append(settings, "max-attempts (a run is not restarted after a crash or shutdown)")
		t.MaxAttempts = 0
	}
	if t.RetryFor > 0 {
		settings = append(settings, "retry-for (a failed run is not retried later)")
		t.RetryFor = 0
	}
	return settings, t
}
