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

	ignored := leaseSettings(t)
	if len(ignored) == 0 {
		return ""
	}
	return "the store is claim-only, so it ignores " + strings.Join(ignored, " and ") + "; use a lease store, or change the job's settings"
}

// leaseSettings lists the settings in t that a claim-only store cannot honour.
func leaseSettings(t Timing) (settings []string) {
	add := func(isSet bool, text string) {
		if isSet {
			settings = append(settings, text)
		}
	}

	add(t.Overlap == store.OverlapSkip, "overlap=skip (runs can overlap)")
	add(t.CatchUp > 0, "catch-up (a missed slot does not run)")
	add(t.MaxAttempts > 1, "max-attempts (a run is not restarted after a crash or shutdown)")
	add(t.Lease != 0, "lease")
	add(t.Heartbeat != 0, "heartbeat")
	return settings
}
