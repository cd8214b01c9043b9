package mutants

import (
	"strings"
	"sync"

	"github.com/anarchon-go/anarchon/core/store"
)

// keyMutants limit the size of keys and values, or match more keys than they should.
var keyMutants = []mutantSpec{
	{
		name:        "remove-all",
		description: "removing a namespace deletes every namespace",
		kinds:       both,
		breaks:      "R-REMOVE-1",
		check:       "remove/namespace",
		mutate:      removing(func(string, string) bool { return true }),
	},
	{
		name:        "remove-nothing",
		description: "removing a namespace reports success and deletes nothing",
		kinds:       both,
		breaks:      "R-REMOVE-1",
		check:       "remove/namespace",
		mutate:      removing(func(string, string) bool { return false }),
	},
	{
		name:        "remove-extensions",
		description: "removing a namespace also deletes the namespaces whose names start with its name",
		kinds:       both,
		breaks:      "R-REMOVE-1",
		check:       "remove/namespace",
		mutate:      removing(func(named, other string) bool { return strings.HasPrefix(other, named) }),
	},
	{
		name:        "remove-children",
		description: "removing the namespace a also deletes the namespace a.b",
		kinds:       lease,
		breaks:      "R-REMOVE-1",
		check:       "remove/namespace",
		mutate:      removing(func(named, other string) bool { return strings.HasPrefix(other+".", named+".") }),
	},
	{
		name:        "remove-prefixes",
		description: "removing a namespace also deletes the namespaces whose names are a prefix of its name",
		kinds:       lease,
		breaks:      "R-REMOVE-1",
		check:       "remove/namespace",
		mutate:      removing(func(named, other string) bool { return other != "" && strings.HasPrefix(named, other) }),
	},

	{
		name:        "namespace-truncated",
		description: "namespaces are truncated to 191 characters",
		kinds:       both,
		breaks:      "R-NAME-2",
		check:       "names/longest",
		mutate:      func(r *rig) { r.namespaces.maxLen = 191 },
	},
	{
		name:        "long-key-finish-fails",
		description: "the key of an ended run is limited to 191 characters, so the finish of a granted run fails",
		kinds:       both,
		breaks:      "R-NAME-1",
		check:       "names/longest",
		mutate: instead(func(c *finish) {
			if len(c.req.Job) > 191 {
				c.fail(store.ErrInvalid, "the key is too long")
			} else {
				c.send()
			}
		}),
	},
	{
		name:        "value-cut-at-64k",
		description: "a job's record is truncated at 64 KB, and is then unreadable",
		kinds:       lease,
		breaks:      "R-OVERLAP-3",
		check:       "overlap/many",
		mutate: after(func(c *recall) {
			const bytesPerRun = 250 // apart from the holder's name
			size := 0
			for _, u := range c.answer.Runs {
				size += bytesPerRun + len(u.Holder)
			}
			if size > 64<<10 {
				c.fail(store.ErrInvalid, "the job's record is damaged")
			}
		}),
	},
	{
		name:        "scan-matches-slash",
		description: "a scan for the runs of job a also matches job a/b, whose runs use up the limit",
		kinds:       both,
		breaks:      "R-HISTORY-1",
		check:       "names/prefixes",
		mutate:      scanMatches("/"),
	},
	{
		name:        "scan-matches-dot",
		description: "a scan for the runs of job a also matches job a.b, whose runs use up the limit",
		kinds:       both,
		breaks:      "R-HISTORY-1",
		check:       "names/prefixes",
		mutate:      scanMatches("."),
	},
	{
		name:        "key-12-hour-clock",
		description: "the key of a slot has a 12-hour clock, so a slot in the afternoon is taken for one in the morning",
		kinds:       claimOnly,
		breaks:      "R-NAME-3",
		check:       "names/far-slots",
		mutate:      slotKey("2006-01-02T03:04:05.000"),
	},
	{
		name:        "key-without-month",
		description: "the key of a slot has the minute in place of the month",
		kinds:       claimOnly,
		breaks:      "R-NAME-3",
		check:       "names/far-slots",
		mutate:      slotKey("2006-04-02T15:04:05.000"),
	},
	{
		name:        "record-split-at-spaces",
		description: "a grant's record is split at spaces, so the winner is not recognized if the fingerprint has one",
		kinds:       claimOnly,
		breaks:      "R-CLAIM-2",
		check:       "retry/same-grant",
		mutate: instead(func(c *claim) {
			isMisread := strings.Contains(c.req.Fingerprint, " ") && c.granted(c.req.Job, c.req.Slot)
			c.send()
			if isMisread {
				c.answer = store.ClaimAnswer{Verdict: store.VerdictFinished, Now: c.answer.Now}
			}
		}),
	},

	{
		name:        "fingerprint-own",
		description: "the response to a claim carries that claim's own fingerprint",
		kinds:       both,
		breaks:      "R-CLAIM-12",
		check:       "claim/fingerprint",
		mutate:      after(func(c *claim) { c.answer.Fingerprint = c.req.Fingerprint }),
	},
}

// slotKey refuses a slot if an earlier slot of its job has the same text in the given time layout.
func slotKey(layout string) mutation {
	return func(r *rig) {
		var slots sync.Map // maps a key to its first slot

		r.with(on(store.VerdictWon, func(c *claim) {
			key := [...]string{c.by.namespace, c.req.Job, store.Time(c.req.Slot).UTC().Format(layout)}
			if slot, _ := slots.LoadOrStore(key, c.req.Slot); slot != c.req.Slot {
				c.answer = store.ClaimAnswer{Verdict: store.VerdictFinished, Now: c.answer.Now}
			}
		}))
	}
}

// scanMatches makes a history read count the runs of the job's sibling, which has the separator and
// "b" appended to its name, towards the limit.
func scanMatches(separator string) mutation {
	return after(func(c *history) {
		if foreign := len(c.attempts(c.req.Job + separator + "b")); foreign > 0 {
			c.answer.Attempts = first(max(0, c.req.Limit-foreign), c.answer.Attempts)
		}
	})
}
