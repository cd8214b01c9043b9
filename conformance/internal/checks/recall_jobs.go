package checks

import (
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// maxNames is the largest number of names that a host sends in one recall.
const maxNames = 1024

// jobListChecks tests the limits of the optional recall of jobs.
var jobListChecks = []kit.Check{{
	ID:       "recall/many-jobs",
	Promises: []string{"R-RECALL-3"},
	Says: "1100 jobs have run: " +
		"recall of jobs lists each of them once, in pages of 300, 1024 and 10,000 jobs, and by 1024 names",
	Causes: "a query has a default limit, such as 100 rows; a truncated page has no next page; only the first names are read",
	Needs:  kit.NeedJobs,
	Do: func(r *kit.Run) {
		const known = 1100
		c, jobName := openIsolated(r)
		names := make([]string, known) // sorted
		for i := range names {
			names[i] = jobName(fmt.Sprintf("job %04d", i))
		}
		inWaves(r, "grants", known, func(i int) { c.Win(r.Ask(names[i], 0, "a")) })

		wantAll := func(how string, want []string, jobs []store.JobState) {
			var got []string
			for _, j := range jobs {
				if _, ours := slices.BinarySearch(names, j.Job); ours {
					got = append(got, j.Job)
				}
			}
			if !slices.Equal(got, want) {
				r.Fatalf("recall of jobs %s: want each of the %d jobs once and in order, got %d jobs", how, len(want), len(got))
			}
		}

		for _, limit := range []int{300, maxNames, store.MaxHistory} {
			wantAll(fmt.Sprintf("in pages of %d", limit), names, listJobs(r, c, limit))
		}

		queried := names[:maxNames]
		wantAll(fmt.Sprintf("by %d names", maxNames), queried, c.Jobs(store.JobsRequest{Jobs: queried}).Jobs)

		a := c.Jobs(store.JobsRequest{Jobs: queried, OpenSlot: r.Slot(1)})
		if a.Filtered && len(a.Open) != maxNames {
			r.Fatalf("recall of %d jobs with a slot that none of them has run: want all reported as open, got %d",
				maxNames, len(a.Open))
		}
	},
}, {
	ID:       "recall/open-slot",
	Promises: []string{"R-RECALL-3"},
	Says: "a recall of jobs that is filtered by an open slot lists the jobs that never ran and those whose newest slot is older or newer, " +
		"among few names and among many; a backend may ignore the filter",
	Causes: "the filter selects only stored jobs; it compares slots with less than or greater than instead of not equal",
	Needs:  kit.NeedJobs,
	Do: func(r *kit.Run) {
		c, jobName := openIsolated(r)
		older := r.Ask(jobName("older"), 0, "a")
		granted := r.Ask(jobName("granted"), 1, "a")
		newer := r.Ask(jobName("newer"), 2, "a")
		for _, req := range []store.ClaimRequest{older, granted, newer} {
			complete(c, req)
		}

		wantOpen := func(open ...string) {
			a := c.Jobs(store.JobsRequest{Jobs: append([]string{granted.Job}, open...), OpenSlot: granted.Slot})
			for _, name := range open {
				reportedGranted := slices.ContainsFunc(a.Jobs, func(j store.JobState) bool {
					return j.Job == name && j.Newest == granted.Slot
				})
				filteredOut := a.Filtered && !slices.Contains(a.Open, name)
				if reportedGranted || filteredOut {
					r.Fatalf("recall of %d jobs with an open slot: "+
						"want job %q reported as open, because its newest granted slot is not that slot; "+
						"got it reported as granted",
						len(open)+1, name)
				}
			}
		}

		open := []string{older.Job, newer.Job, jobName("never ran")}
		wantOpen(open...)

		for i := range maxNames - 1 - len(open) {
			open = append(open, jobName(fmt.Sprintf("never ran %03d", i)))
		}
		wantOpen(open...)
	},
}}

// listJobs returns all jobs of the client's namespace, which it reads in pages.
func listJobs(r *kit.Run, c *kit.Client, limit int) (jobs []store.JobState) {
	req := store.JobsRequest{Limit: limit}
	for {
		a := c.Jobs(req)
		if len(a.Jobs) > limit {
			r.Fatalf("a page of jobs must respect its limit: want at most %d jobs, got %d", limit, len(a.Jobs))
		}

		jobs = append(jobs, a.Jobs...)
		if a.Next == "" {
			return jobs
		}
		if a.Next == req.Page {
			r.Fatalf("paging through jobs makes no progress: the page %q names itself as the next page", req.Page)
		}
		req.Page = a.Next
	}
}
