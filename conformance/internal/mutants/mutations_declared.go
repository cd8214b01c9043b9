package mutants

import (
	"errors"
	"slices"
	"time"
	"unicode"

	"github.com/anarchon-go/anarchon/core/store"
)

// declarationMutants contradict their Description, or accept requests that they must reject.
var declarationMutants = []mutantSpec{
	{
		name:        "memory-undeclared",
		description: "the store does not declare how long it remembers",
		kinds:       lease,
		breaks:      "R-DESCRIBE-1",
		check:       "describe/complete",
		mutate:      declares(func(d *store.Description) { d.Memory = store.Memory{} }),
	},
	{
		name:        "history-undeclared",
		description: "the store keeps a history, and declares that it has none",
		kinds:       claimOnly,
		breaks:      "R-DESCRIBE-1",
		check:       "describe/verbs",
		mutate:      declares(func(d *store.Description) { d.History = false }),
	},
	{
		name:        "tokens-undeclared",
		description: "the store grants tokens, and declares that it does not fence",
		kinds:       claimOnly,
		breaks:      "R-DESCRIBE-1",
		check:       "describe/tokens",
		mutate:      declares(func(d *store.Description) { d.Fenced = false }),
	},
	{
		name:        "clock-undeclared",
		description: "the store reports its time, but declares that it has no clock",
		kinds:       claimOnly,
		breaks:      "R-DESCRIBE-2",
		check:       "describe/now",
		mutate:      declares(func(d *store.Description) { d.Clock = store.ClockNone }),
	},
	{
		name:        "taken-thousand",
		description: "a claim-only store remembers only a thousand granted slots, but declares a time window and no count",
		kinds:       claimOnly,
		breaks:      "R-MEMORY-1",
		check:       "memory/granted-slots",
		mutate: func(r *rig) {
			r.options.ClaimOnly.Memory = store.Memory{Runs: 1000}
			r.with(declares(func(d *store.Description) { d.Memory = store.Memory{Window: time.Hour} }))
		},
	},
	{
		name:        "heartbeat-unsupported",
		description: "the store declares leases, and cannot renew them",
		kinds:       lease,
		breaks:      "R-DESCRIBE-1",
		check:       "describe/verbs",
		mutate:      instead(func(c *heartbeat) { c.fail(store.ErrUnsupported, "heartbeat") }),
	},
	{
		name:        "lease-verbs-of-claim-only",
		description: "a claim-only store answers heartbeats and recalls as if it had leases",
		kinds:       claimOnly,
		breaks:      "R-ERROR-2",
		check:       "taken/unsupported",
		mutate: func(r *rig) {
			r.with(instead(func(c *heartbeat) { c.answer.Renewed = true }))
			r.with(instead(func(*recall) {}))
		},
	},

	{
		name:        "bad-outcome-accepted",
		description: "an outcome out of bounds is treated as interrupted",
		kinds:       lease,
		breaks:      "R-ERROR-1",
		check:       "errors/finish-bounds",
		mutate: before(func(c *finish) {
			if c.req.Outcome == 0 || c.req.Outcome > store.OutcomeReleased {
				c.req.Outcome = store.OutcomeInterrupted
			}
		}),
	},
	{
		name:        "bad-lease-accepted",
		description: "a heartbeat with a lease out of bounds is accepted with the minimum lease",
		kinds:       lease,
		breaks:      "R-ERROR-1",
		check:       "errors/heartbeat-bounds",
		mutate: before(func(c *heartbeat) {
			if c.req.Lease < time.Millisecond || c.req.Lease > store.MaxLease {
				c.req.Lease = time.Millisecond
			}
		}),
	},
	{
		name:        "bad-limit-accepted",
		description: "a history request with limit 0 is accepted",
		kinds:       lease,
		breaks:      "R-ERROR-1",
		check:       "errors/recall-bounds",
		mutate: instead(func(c *history) {
			if c.req.Limit != 0 {
				c.send()
			}
		}),
	},
	{
		name:        "unknown-run-fails",
		description: "a heartbeat of an unknown run is an error",
		kinds:       lease,
		breaks:      "R-TOKEN-3",
		check:       "errors/unknown-run",
		mutate: after(func(c *heartbeat) {
			if c.err == nil && !c.answer.Renewed && !c.granted(c.req.Job, c.req.Slot) {
				c.err = errors.New("no such run")
			}
		}),
	},
	{
		name:        "names-squeezed",
		description: "repeated punctuation in a job name is collapsed to one character",
		kinds:       lease,
		breaks:      "R-NAME-1",
		check:       "explore/names",
		mutate: renamed(func(job string) string {
			isRepeatedPunctuation := func(a, b rune) bool {
				isPunctuation := unicode.IsPunct(a) || unicode.IsSymbol(a) || unicode.IsSpace(a)
				return a == b && isPunctuation
			}
			return string(slices.CompactFunc([]rune(job), isRepeatedPunctuation))
		}),
	},
}
