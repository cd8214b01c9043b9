package checkcmd

import (
	"github.com/anarchon-go/anarchon/conformance/jobsfile"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/claimonly"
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

		ignored, rest := claimonly.SplitGuarantees(claimonly.Timing(job.Timing))
		if c.diagnosis.Store.Kind != store.KindClaimOnly || len(ignored) == 0 {
			continue
		}
		v.refuse(claimonly.Describe(ignored))

		// The refusal replaces the warnings about the same settings.
		job.Timing = core.Timing(rest)
		v.Warnings = verdictOf(jobsfile.Judge([]jobsfile.Job{job}, c.diagnosis.description)[0]).Warnings
	}
}
