package jobsettings

import (
	"strings"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// IgnoredWarning returns a warning about the settings in t that a store of the given kind ignores, or
// "" if there are none. Pass t before core's defaults are applied, so that they cause no warning.
func IgnoredWarning(t core.Timing, kind store.Kind) string {
	ignored := leaseSettings(t)
	if kind != store.KindClaimOnly || len(ignored) == 0 {
		return ""
	}
	return "the store is claim-only, so it ignores " + strings.Join(ignored, " and ") + "; use a lease store, or change the job's settings"
}

// leaseSettings lists the settings in t that a claim-only store cannot honour.
func leaseSettings(t core.Timing) (settings []string) {
	add := func(isSet bool, text string) {
		if isSet {
			settings = append(settings, text)
		}
	}

	add(t.Overlap == core.OverlapSkip, "overlap=skip (runs can overlap)")
	add(t.CatchUp > 0, "catch-up (a missed slot does not run)")
	add(t.MaxAttempts > 1, "max-attempts (a run is not restarted after a crash or shutdown)")
	add(t.Lease != 0, "lease")
	add(t.Heartbeat != 0, "heartbeat")
	return settings
}
