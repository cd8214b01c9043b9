package checks

import (
	"slices"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

// fingerprintChecks tests the optional fingerprint in the response to a claim.
var fingerprintChecks = []kit.Check{{
	ID:       "claim/fingerprint",
	Promises: []string{"R-CLAIM-12"},
	Says: "three slots are granted, each with another fingerprint: " +
		"a response carries the fingerprint of the previous grant (on a claim-only backend, of any earlier grant), or none",
	Causes: "the fingerprint is read after the claim has overwritten it; only the first fingerprint is stored; " +
		causeSplitRecord,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		var allowed []string
		for slot, fingerprint := range []string{"every 30s", "every 1m0s", "at 2026-03-05T09:00:00Z"} {
			req := r.Ask(r.Job("j"), slot, "a")
			req.Fingerprint = fingerprint
			got := complete(procs[slot%2], req).Fingerprint
			if got != "" && !slices.Contains(allowed, got) {
				r.Fatalf("response to a claim with the fingerprint %q: want no fingerprint or one of %q, got %q",
					fingerprint, allowed, got)
			}

			if r.Leases() { // only the previous grant's fingerprint is allowed
				allowed = nil
			}
			allowed = append(allowed, fingerprint)
		}
	},
}}
