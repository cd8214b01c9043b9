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
	{"memory-undeclared", "the store does not declare how long it remembers", lease, "R-DESCRIBE-1", "describe/complete",
		declares(func(d *store.Description) { d.Memory = store.Memory{} })},
	{"history-undeclared", "the store keeps a history, and declares that it has none", claimOnly, "R-DESCRIBE-1", "describe/verbs",
		declares(func(d *store.Description) { d.History = false })},
	{"tokens-undeclared", "the store grants tokens, and declares that it does not fence", claimOnly, "R-DESCRIBE-1", "describe/tokens",
		declares(func(d *store.Description) { d.Fenced = false })},
	{"clock-undeclared", "the store reports its time, but declares that it has no clock", claimOnly, "R-DESCRIBE-2", "describe/now",
		declares(func(d *store.Description) { d.Clock = store.ClockNone })},
	{"taken-thousand", "a claim-only store remembers only a thousand granted slots, but declares a time window and no count", claimOnly, "R-MEMORY-1", "memory/granted-slots",
		func(r *rig) {
			r.options.ClaimOnly.Memory = store.Memory{Runs: 1000}
			r.with(declares(func(d *store.Description) { d.Memory = store.Memory{Window: time.Hour} }))
		}},
	{"heartbeat-unsupported", "the store declares leases, and cannot renew them", lease, "R-DESCRIBE-1", "describe/verbs",
		instead(func(c *heartbeat) { c.fail(store.ErrUnsupported, "heartbeat") })},
	{"lease-verbs-of-claim-only", "a claim-only store answers heartbeats and recalls as if it had leases", claimOnly, "R-ERROR-2", "taken/unsupported",
		func(r *rig) {
			r.with(instead(func(c *heartbeat) { c.answer.Renewed = true }))
			r.with(instead(func(*recall) {}))
		}},

	{"bad-outcome-accepted", "an outcome out of bounds is treated as interrupted", lease, "R-ERROR-1", "errors/finish-bounds",
		before(func(c *finish) {
			if c.req.Outcome == 0 || c.req.Outcome > store.OutcomeReleased {
				c.req.Outcome = store.OutcomeInterrupted
			}
		})},
	{"bad-lease-accepted", "a heartbeat with a lease out of bounds is accepted with the minimum lease", lease, "R-ERROR-1", "errors/heartbeat-bounds",
		before(func(c *heartbeat) {
			if c.req.Lease < time.Millisecond || c.req.Lease > store.MaxLease {
				c.req.Lease = time.Millisecond
			}
		})},
	{"bad-limit-accepted", "a history request with limit 0 is accepted", lease, "R-ERROR-1", "errors/recall-bounds",
		instead(func(c *history) {
			if c.req.Limit != 0 {
				c.send()
			}
		})},
	{"unknown-run-fails", "a heartbeat of an unknown run is an error", lease, "R-TOKEN-3", "errors/unknown-run",
		after(func(c *heartbeat) {
			if c.err == nil && !c.answer.Renewed && !c.granted(c.req.Job, c.req.Slot) {
				c.err = errors.New("no such run")
			}
		})},
	{"names-squeezed", "repeated punctuation in a job name is collapsed to one character", lease, "R-NAME-1", "explore/names",
		renamed(func(job string) string {
			return string(slices.CompactFunc([]rune(job), func(a, b rune) bool {
				return a == b && (unicode.IsPunct(a) || unicode.IsSymbol(a) || unicode.IsSpace(a))
			}))
		})},
}
