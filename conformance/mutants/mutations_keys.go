package mutants

import (
	"strings"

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
		name:        "fingerprint-own",
		description: "the response to a claim carries that claim's own fingerprint",
		kinds:       both,
		breaks:      "R-CLAIM-12",
		check:       "claim/fingerprint",
		mutate:      after(func(c *claim) { c.answer.Fingerprint = c.req.Fingerprint }),
	},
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
