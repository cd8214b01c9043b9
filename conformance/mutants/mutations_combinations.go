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
	{"manual-ignores-overlap", "a manual claim ignores the live leases of other runs", lease, "R-OVERLAP-1", "explore/rules",
		wonAnyway(store.VerdictOverlap, func(c *claim) bool { return c.req.ByHand && !c.answer.Paused })},
	{"manual-never-late", "a manual claim is never late", both, "R-LATE-1", "explore/rules",
		before(func(c *claim) {
			if c.req.ByHand {
				c.req.MaxLate = store.MaxBound
			}
		})},
	{"catch-up-ignores-pause", "a claim whose reason is catch-up ignores a pause", lease, "R-PAUSE-1", "explore/rules",
		wonAnyway(store.VerdictOverlap, func(c *claim) bool { return c.answer.Paused && c.req.Reason == store.ReasonCatchUp })},
	{"new-fingerprint-runs-again", "a finished slot is granted again to a claim with another fingerprint", both, "R-CLAIM-4", "explore/rules",
		wonAnyway(store.VerdictFinished, func(c *claim) bool {
			return c.req.Fingerprint != "" && c.answer.Fingerprint != "" && c.req.Fingerprint != c.answer.Fingerprint
		})},
	{"paused-handover-ends-run", "a handover while the job is paused ends the run", lease, "R-PAUSE-3", "explore/rules",
		before(func(c *finish) {
			if c.req.Outcome == store.OutcomeReleased && c.pauseOf(c.req.Job).Stands(time.Now().UnixMilli()) {
				c.req.Outcome = store.OutcomeInterrupted
			}
		})},
	{"manual-heartbeat-lost", "a heartbeat of a manual run is lost once the lease has expired", lease, "R-LEASE-4", "explore/rules",
		before(func(c *heartbeat) {
			if run := c.run(c.req.Job, c.req.Slot); run.ByHand && run.Left == 0 {
				c.req.Token = 0
			}
		})},
	{"version-compared-as-text", "a write with an older version succeeds if that version is greater as text, as 9 is than 10", lease, "R-CONTROL-1", "explore/rules",
		before(func(c *putControl) {
			c.req.Records = slices.Clone(c.req.Records)
			for i, record := range c.req.Records {
				stored, _ := store.GetControl(c.ctx, c.good, store.GetControlRequest{Keys: []string{record.Key}})
				if len(stored.Records) == 1 && isGreaterOnlyAsText(record.Version, stored.Records[0].Version) {
					c.req.Records[i].Version = stored.Records[0].Version
				}
			}
		})},
	{"after-compared-as-text", "a delayed claim is granted if its After is greater as text than the last attempt", lease, "R-CLAIM-7", "explore/rules",
		before(func(c *claim) {
			if last := c.run(c.req.Job, c.req.Slot).Attempt; isGreaterOnlyAsText(int64(c.req.After), int64(last)) {
				c.req.After = last
			}
		})},
	{"max-attempts-one-digit", "MaxAttempts is stored in one digit", lease, "R-CLAIM-10", "explore/rules",
		before(func(c *claim) { c.req.MaxAttempts = min(c.req.MaxAttempts, 9) })},
	{"prune-ignores-manual-run", "a prune deletes a job whose unfinished run is manual", lease, "R-PRUNE-1", "explore/rules",
		after(func(c *prune) {
			for i, reason := range c.answer.Kept {
				if reason == store.KeepUnfinished && c.runs(c.req.Jobs[i].Job)[0].ByHand {
					c.answer.Kept[i] = 0
				}
			}
		})},
	{"later-pages-without-errors", "only the first page of the history has error texts", both, "R-HISTORY-1", "explore/rules",
		after(func(c *history) {
			for i := range c.answer.Attempts {
				if c.req.Page != "" {
					c.answer.Attempts[i].Error = ""
				}
			}
		})},
	{"limit-applies-to-names", "a recall of named jobs stops at the limit", both, "R-RECALL-3", "explore/rules",
		after(func(c *jobs) {
			if len(c.req.Jobs) > 0 && c.req.Limit > 0 {
				c.answer.Jobs = first(c.req.Limit, c.answer.Jobs)
			}
		})},
}

func isGreaterOnlyAsText(a, b int64) bool {
	return a < b && strconv.FormatInt(a, 10) > strconv.FormatInt(b, 10)
}
