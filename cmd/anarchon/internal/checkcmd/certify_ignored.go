package checkcmd

import (
	"slices"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/jobsettings"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// claimOnlyNote says once what applies to every job on a claim-only store, whatever its settings.
const claimOnlyNote = "A claim-only store lets runs overlap, and loses crashed runs and missed slots."

// refuseIgnoredSettings refuses each job whose settings ask for a guarantee that the store does not
// give. doctor does not, because an instance starts with such a job.
func (c *certification) refuseIgnoredSettings() {
	for i, job := range c.jobs {
		v := &c.diagnosis.Jobs[i]
		if c.diagnosis.cannotListJobs && job.Timing.RetryFor > 0 {
			v.refuse("the plugin cannot list jobs, so it ignores retry-for (a failed run is not retried later); " +
				"use another plugin, or change the job's settings")
		}

		if c.diagnosis.Store.Kind == store.KindClaimOnly {
			v.refuseLeaseGuarantees(job.Timing)
		}
	}
}

// refuseLeaseGuarantees refuses a job on a claim-only store if t has a setting that the store ignores.
// Lease and Heartbeat remain a warning, because they only tune a lease and promise nothing.
func (v *jobVerdict) refuseLeaseGuarantees(t core.Timing) {
	guarantees := t
	guarantees.Lease = 0
	guarantees.Heartbeat = 0
	refusal := jobsettings.ClaimOnlyWarning(guarantees)
	if refusal == "" {
		return
	}
	v.refuse(refusal)

	// The refusal replaces the warning about the same settings.
	replaced := jobsettings.ClaimOnlyWarning(t)
	v.Warnings = slices.DeleteFunc(v.Warnings, func(warning string) bool { return warning == replaced })
	tuning := core.Timing{Lease: t.Lease, Heartbeat: t.Heartbeat}
	if warning := jobsettings.ClaimOnlyWarning(tuning); warning != "" {
		v.Warnings = append(v.Warnings, warning)
	}
}
