package checks

import (
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// removeChecks tests the optional removal of a namespace.
var removeChecks = []kit.Check{{
	ID:       "remove/namespace",
	Promises: []string{"R-REMOVE-1", "R-NAME-2"},
	Says: "a namespace is removed: its runs and control records are forgotten, " +
		"and those of other namespaces remain, even if their names are a prefix or an extension of the removed name",
	Causes: "the deletion has no condition on the namespace; " +
		"the namespace is matched as a prefix or a pattern; only some kinds of record are deleted",
	Needs: kit.NeedFresh,
	Alone: true, // a broken removal would destroy the data of other checks
	Do: func(r *kit.Run) {
		removed := r.Namespace("rm_a")
		r.Close(mustOpenNamespace(r, removed))
		r.RequireRemoval(removed)

		// "rmxa" matches "rm_a" as an SQL pattern.
		names := []string{
			removed,
			r.Namespace("rm"),
			r.Namespace("rmxa"),
			removed + "2",
			removed + ".b",
			removed + ":b",
			removed + "/b",
		}
		all := make([]namespaceRuns, len(names))
		r.Parallel(len(names), func(i int) {
			c, ok := openIfValid(r, names[i])
			if !ok {
				return
			}

			all[i] = namespaceRuns{
				name:  names[i],
				ended: complete(c, r.Ask("ended", 0, "a")),
				held:  c.Win(r.Ask("held", 0, "a")),
			}
			if r.Leases() && supportsControl(r, c) {
				all[i].control = mustWrite(r, c, newRecords(names[i])...)
			}
			r.Close(c) // a new process has no cached data
		})

		target, others := all[0], all[1:]
		wasRejected := func(n namespaceRuns) bool { return n.name == "" }
		others = slices.DeleteFunc(others, wasRejected)

		r.RemoveNamespace(removed)
		r.Parallel(len(others), func(i int) { others[i].wantKept(r, removed) })
		target.wantRemoved(r)
	},
}}

// namespaceRuns holds the runs and control records that remove/namespace stored in one namespace.
type namespaceRuns struct {
	name        string
	ended, held kit.Grant
	control     []store.ControlRecord // nil if the subject keeps no control records
}

// wantKept fails unless the runs survived the removal of another namespace.
func (n namespaceRuns) wantKept(r *kit.Run, removed string) {
	c := mustOpenNamespace(r, n.name)
	lost := fmt.Sprintf("removing the namespace %q must not affect the namespace %q", removed, n.name)
	for _, g := range []kit.Grant{n.ended, n.held} {
		if c.Claim(r.Ask(g.Req.Job, 0, "b")).Verdict == store.VerdictWon {
			r.Fatalf("%s, but a run of its job %q was granted again", lost, g.Req.Job)
		}
		if r.Description().History && len(c.History(g.Req.Job)) == 0 {
			r.Fatalf("%s, but the history of its job %q is now empty", lost, g.Req.Job)
		}
	}

	if !c.Finish(n.held.End(store.OutcomeSuccess, "")).Recorded {
		r.Fatalf("%s, but the finish of its held run returned lost", lost)
	}
	if n.control != nil {
		wantRecords(r, c, fmt.Sprintf("after the removal of the other namespace %q", removed), n.control)
	}
}

// wantRemoved fails unless the store has forgotten the runs.
func (n namespaceRuns) wantRemoved(r *kit.Run) {
	c := mustOpenNamespace(r, n.name)
	for _, g := range []kit.Grant{n.ended, n.held} {
		if r.Description().History {
			if h := c.History(g.Req.Job); len(h) > 0 {
				r.Fatalf("history of job %q after its namespace was removed: want no attempts, got %+v", g.Req.Job, h)
			}
		}
		if a := c.Claim(r.Ask(g.Req.Job, 0, "b")); a.Verdict != store.VerdictWon {
			r.Fatalf("claim of a run of job %q after its namespace was removed: want won, got %v", g.Req.Job, a.Verdict)
		}
	}

	if n.control != nil {
		wantSameRecords(r, "after its namespace was removed", c.GetControl(readOf(controlKeys(n.control)...)).Records, nil)
	}
}
