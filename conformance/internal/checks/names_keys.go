package checks

import (
	"errors"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// requiredNamespaceLength is the length up to which a backend must accept a plain namespace (R-NAME-2).
const requiredNamespaceLength = 40

// nameKeyChecks tests the length and the order of the keys that a backend derives from names.
var nameKeyChecks = []kit.Check{{
	ID:       "names/longest",
	Promises: []string{"R-NAME-1", "R-NAME-2"},
	Says: "jobs with names of up to 200 bytes, in namespaces of up to 200 bytes if the backend accepts them, " +
		"are claimed, finished and read back; long names that differ only in their last byte stay separate",
	Causes: "keys are truncated or rejected above a length, such as 191 characters in a MySQL index; " +
		"encoding a name makes it longer than its column",
	Do: func(r *kit.Run) {
		// A backend may hash long names, so the longest name need not produce the longest key.
		var jobs []string
		for n := 50; n <= store.MaxNameBytes; n += 50 {
			jobs = append(jobs, padded("", n, "a"))
		}
		jobs = append(jobs, padded("", store.MaxNameBytes, "b"), strings.Repeat("😀", store.MaxNameBytes/4))

		base := r.Namespace("")
		namespaces := []string{
			padded(base, 64, "a"),
			padded(base, store.MaxNameBytes, "a"),
			padded(base, store.MaxNameBytes, "b"),
		}

		longest := 0
		for _, namespace := range namespaces {
			c, ok := openIfValid(r, namespace)
			if !ok {
				continue
			}
			longest = len(namespace)
			r.Parallel(len(jobs), func(i int) { runTwice(r, c, jobs[i]) })
		}
		if longest == 0 {
			namespace := padded(base, requiredNamespaceLength, "a")
			c, ok := openIfValid(r, namespace)
			if !ok {
				r.Fatalf("the namespace %q was rejected as invalid: want every namespace of up to %d such characters accepted",
					namespace, requiredNamespaceLength)
			}
			longest = len(namespace)
			r.Parallel(len(jobs), func(i int) { runTwice(r, c, jobs[i]) })
		}
		r.Figure("longest namespace tested", "%d bytes", longest)
	},
}, {
	ID:       "names/prefixes",
	Promises: []string{"R-NAME-1", "R-HISTORY-1", "R-MEMORY-3"},
	Says: "job a and jobs such as a/b and a.b each have several runs: " +
		"every history lists exactly the runs of its own job, in pages of any size, " +
		"and trimming the history of job a does not affect the other jobs",
	Causes: "a scan for the keys of job a also matches the keys of a/b or a.b; " +
		"the end of a key range is inclusive; the limit is applied before other jobs are filtered out",
	Needs: kit.NeedHistory,
	Do: func(r *kit.Run) {
		const runs = 3
		c := r.Open(1)[0]
		var jobs []string
		for _, suffix := range []string{"", "/b", ".b", ":b", "-b", "_b", "|b", " b", "\x00b", "/", ".", "0", "b"} {
			jobs = append(jobs, r.Job("a"+suffix))
		}

		grants := make([][]kit.Grant, len(jobs)) // by job, newest first
		r.Parallel(len(jobs), func(i int) {
			for slot := range runs {
				g := complete(c, r.Ask(jobs[i], slot*len(jobs)+i, "a"))
				grants[i] = slices.Insert(grants[i], 0, g)
			}
		})

		wantHistory(r, c, 1, grants[0])
		wantHistory(r, c, runs, grants[0])
		wantHistory(r, c, store.MaxHistory, grants[0])

		last := complete(c, with(r.Ask(jobs[0], runs*len(jobs), "a"), keeping(2)))
		if r.Leases() {
			wantHistory(r, c, store.MaxHistory, []kit.Grant{last, grants[0][0]})
		}
		r.Parallel(len(jobs)-1, func(i int) { wantHistory(r, c, runs, grants[i+1]) })
	},
}}

// padded returns a name of n bytes that has the given prefix and suffix. The name is longer if they
// do not fit.
func padded(prefix string, n int, suffix string) string {
	return prefix + strings.Repeat("x", max(0, n-len(prefix)-len(suffix))) + suffix
}

// mustOpenNamespace opens a process in the namespace, and fails if the subject has no namespaces.
func mustOpenNamespace(r *kit.Run, namespace string) *kit.Client {
	c, err := r.OpenNamespace(namespace)
	if err != nil {
		r.Fatalf("%v", err)
	}
	return c
}

// openIfValid is like mustOpenNamespace, but reports false if the backend rejects the name as
// invalid.
func openIfValid(r *kit.Run, namespace string) (*kit.Client, bool) {
	c, err := r.TryOpenNamespace(namespace)
	if errors.Is(err, store.ErrInvalid) {
		return nil, false
	}
	if err != nil { // try again, so that the kit classifies the error
		c = mustOpenNamespace(r, namespace)
	}
	return c, true
}

// runTwice completes two slots of a job, and fails unless the store keeps both runs.
func runTwice(r *kit.Run, c *kit.Client, job string) {
	instance := padded("", store.MaxNameBytes, "a")
	first := complete(c, r.Ask(job, 0, instance))
	second := complete(c, r.Ask(job, 1, instance))

	c.Refused(rivalClaim(r, second, "b"), store.VerdictFinished)
	if r.Description().History {
		wantHistory(r, c, store.MaxHistory, []kit.Grant{second, first})
	}
}

// wantHistory reads a job's history in pages, and fails unless it consists of the successful
// attempts in want, which is sorted newest first.
func wantHistory(r *kit.Run, c *kit.Client, limit int, want []kit.Grant) {
	req := store.HistoryRequest{Job: want[0].Req.Job, Limit: limit}
	var got []store.Attempt
	for len(got) <= len(want) {
		page := c.HistoryPage(req)
		got = append(got, page.Attempts...)
		req.Page = page.Next
		if req.Page == "" {
			break
		}
	}

	if len(got) != len(want) {
		r.Fatalf("history of job %+q (%d bytes) in pages of %d: want %d attempts, got %d: %+v",
			req.Job, len(req.Job), limit, len(want), len(got), got)
	}
	for i, g := range want {
		wantEntry(r, got[i], g, store.StatusSuccess, notHandedOver)
	}
}
