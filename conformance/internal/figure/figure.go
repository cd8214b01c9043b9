// Package figure names the figures that checks record and that the report's answers quote.
//
// Certificates store these names, so a renamed figure is missing from the answers of every earlier
// certificate.
package figure

// The value of each of these figures starts with a count.
const (
	Races           = "races with exactly one winner"
	Racers          = "processes in each race"
	Calls           = "calls" // the answered calls of a linearizable history
	RememberedSlots = "slots of one job that are remembered"
	RisingTokens    = "rising tokens" // successive grants of one job
	RefusedCalls    = "refused calls with a stale or wrong token"
)

// IdleBeforeToken is a duration: how long a job had no grant before the last of its [RisingTokens].
const IdleBeforeToken = "idle before the last token"
