package mutants

import (
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// keyMutants limit the size of keys and values, or match more keys than they should.
var keyMutants = []mutantSpec{
	{"remove-all", "removing a namespace deletes every namespace", both, "R-REMOVE-1", "remove/namespace",
		removing(func(string, string) bool { return true })},
	{"remove-nothing", "removing a namespace reports success and deletes nothing", both, "R-REMOVE-1", "remove/namespace",
		removing(func(string, string) bool { return false })},
	{"remove-extensions", "removing a namespace also deletes the namespaces whose names start with its name", both, "R-REMOVE-1", "remove/namespace",
		removing(func(named, other string) bool { return strings.HasPrefix(other, named) })},
	{"remove-children", "removing the namespace a also deletes the namespace a.b", lease, "R-REMOVE-1", "remove/namespace",
		removing(func(named, other string) bool { return strings.HasPrefix(other+".", named+".") })},
	{"remove-prefixes", "removing a namespace also deletes the namespaces whose names are a prefix of its name", lease, "R-REMOVE-1", "remove/namespace",
		removing(func(named, other string) bool { return other != "" && strings.HasPrefix(named, other) })},

	{"namespace-truncated", "namespaces are truncated to 191 characters", both, "R-NAME-2", "names/longest",
		func(r *rig) { r.namespaces.maxLen = 191 }},
	{"long-key-finish-fails", "the key of an ended run is limited to 191 characters, so the finish of a granted run fails", both, "R-NAME-1", "names/longest",
		instead(func(c *finish) {
			if len(c.req.Job) > 191 {
				c.fail(store.ErrInvalid, "the key is too long")
			} else {
				c.send()
			}
		})},
	{"value-cut-at-64k", "a job's record is truncated at 64 KB, and is then unreadable", lease, "R-OVERLAP-3", "overlap/many",
		after(func(c *recall) {
			size := 0
			for _, u := range c.answer.Runs {
				size += 250 + len(u.Holder)
			}
			if size > 64<<10 {
				c.fail(store.ErrInvalid, "the job's record is damaged")
			}
		})},
	{"scan-matches-slash", "a scan for the runs of job a also matches job a/b, whose runs use up the limit", both, "R-HISTORY-1", "names/prefixes",
		scanMatches("/")},
	{"scan-matches-dot", "a scan for the runs of job a also matches job a.b, whose runs use up the limit", both, "R-HISTORY-1", "names/prefixes",
		scanMatches(".")},

	{"fingerprint-own", "the response to a claim carries that claim's own fingerprint", both, "R-CLAIM-12", "claim/fingerprint",
		after(func(c *claim) { c.answer.Fingerprint = c.req.Fingerprint })},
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
