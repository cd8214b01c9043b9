package mutants

import (
	"slices"
	"strconv"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// combinationMutants have bugs that need a combination of fields, or a number of several digits.
// They test the explorer, so no other check is written for them.
var combinationMutants = []mutantSpec{
	{
		name:        "manual-ignores-overlap",
		description: "a manual claim ignores the live leases of other runs",
		kinds:       lease,
		breaks:      "R-OVERLAP-1",
		check:       "explore/rules",
		mutate:      wonAnyway(store.VerdictOverlap, func(c *claim) bool { return c.req.ByHand && !c.answer.Paused }),
	},
	{
		name:        "manual-never-late",
		description: "a manual claim is never late",
		kinds:       both,
		breaks:      "R-LATE-1",
		check:       "explore/rules",
		mutate: before(func(c *claim) {
			if c.req.ByHand {
				c.req.MaxLate = store.MaxBound
			}
		}),
	},
	{
		name:        "catch-up-ignores-pause",
		description: "a claim whose reason is catch-up ignores a pause",
		kinds:       lease,
		breaks:      "R-PAUSE-1",
		check:       "explore/rules",
		mutate: wonAnyway(store.VerdictOverlap, func(c *claim) bool {
			return c.answer.Paused && c.req.Reason == store.ReasonCatchUp
		}),
	},
	{
		name:        "new-fingerprint-runs-again",
		description: "a finished slot is granted again to a claim with another fingerprint",
		kinds:       both,
		breaks:      "R-CLAIM-4",
		check:       "explore/rules",
		mutate: wonAnyway(store.VerdictFinished, func(c *claim) bool {
			return c.req.Fingerprint != "" && c.answer.Fingerprint != "" && c.req.Fingerprint != c.answer.Fingerprint
		}),
	},
	{
		name:        "paused-handover-ends-run",
		description: "a handover while the job is paused ends the run",
		kinds:       lease,
		breaks:      "R-PAUSE-3",
		check:       "explore/rules",
		mutate: before(func(c *finish) {
			if c.req.Outcome == store.OutcomeReleased && c.pauseOf(c.req.Job).Stands(time.Now().UnixMilli()) {
				c.req.Outcome = store.OutcomeInterrupted
			}
		}),
	},
	{
		name:        "manual-heartbeat-lost",
		description: "a heartbeat of a manual run is lost once the lease has expired",
		kinds:       lease,
		breaks:      "R-LEASE-4",
		check:       "explore/rules",
		mutate: before(func(c *heartbeat) {
			if run := c.run(c.req.Job, c.req.Slot); run.ByHand && run.Left == 0 {
				c.req.Token = 0
			}
		}),
	},
	{
		name:        "version-compared-as-text",
		description: "a write with an older version succeeds if that version is greater as text, as 9 is than 10",
		kinds:       lease,
		breaks:      "R-CONTROL-1",
		check:       "explore/rules",
		mutate: before(func(c *putControl) {
			c.req.Records = slices.Clone(c.req.Records)
			for i, record := range c.req.Records {
				stored, _ := store.GetControl(c.ctx, c.good, store.GetControlRequest{Keys: []string{record.Key}})
				if len(stored.Records) == 1 && isGreaterOnlyAsText(record.Version, stored.Records[0].Version) {
					c.req.Records[i].Version = stored.Records[0].Version
				}
			}
		}),
	},
	{
		name:        "after-compared-as-text",
		description: "a delayed claim is granted if its After is greater as text than the last attempt",
		kinds:       lease,
		breaks:      "R-CLAIM-7",
		check:       "explore/rules",
		mutate: before(func(c *claim) {
			if last := c.run(c.req.Job, c.req.Slot).Attempt; isGreaterOnlyAsText(int64(c.req.After), int64(last)) {
				c.req.After = last
			}
		}),
	},
	{
		name:        "max-attempts-one-digit",
		description: "MaxAttempts is stored in one digit",
		kinds:       lease,
		breaks:      "R-CLAIM-10",
		check:       "explore/rules",
		mutate:      before(func(c *claim) { c.req.MaxAttempts = min(c.req.MaxAttempts, 9) }),
	},
	{
		name:        "prune-ignores-manual-run",
		description: "a prune deletes a job whose unfinished run is manual",
		kinds:       lease,
		breaks:      "R-PRUNE-1",
		check:       "explore/rules",
		mutate: after(func(c *prune) {
			for i, reason := range c.answer.Kept {
				if reason == store.KeepUnfinished && c.runs(c.req.Jobs[i].Job)[0].ByHand {
					c.answer.Kept[i] = pruned
				}
			}
		}),
	},
	{
		name:        "later-pages-without-errors",
		description: "only the first page of the history has error texts",
		kinds:       both,
		breaks:      "R-HISTORY-1",
		check:       "explore/rules",
		mutate: after(func(c *history) {
			for i := range c.answer.Attempts {
				if c.req.Page != "" {
					c.answer.Attempts[i].Error = ""
				}
			}
		}),
	},
	{
		name:        "limit-applies-to-names",
		description: "a recall of named jobs stops at the limit",
		kinds:       both,
		breaks:      "R-RECALL-3",
		check:       "explore/rules",
		mutate: after(func(c *jobs) {
			if len(c.req.Jobs) > 0 && c.req.Limit > 0 {
				c.answer.Jobs = first(c.req.Limit, c.answer.Jobs)
			}
		}),
	},
}

func isGreaterOnlyAsText(a, b int64) bool {
	return a < b && strconv.FormatInt(a, 10) > strconv.FormatInt(b, 10)
}
