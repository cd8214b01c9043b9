package mutants

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strconv"

	"github.com/anarchon-go/anarchon/core/store"
)

// recallMutants return wrong answers to recall and history requests.
var recallMutants = []mutantSpec{
	{
		name:        "recall-ignores-names",
		description: "a recall by job name lists all jobs",
		kinds:       lease,
		breaks:      "R-RECALL-1",
		check:       "explore/rules",
		mutate: before(func(c *recall) {
			if c.req.Validate() == nil {
				c.req.Jobs = nil
			}
		}),
	},
	{
		name:        "recall-few-names",
		description: "recall of more than a thousand jobs reads only the first thousand",
		kinds:       lease,
		breaks:      "R-RECALL-1",
		check:       "recall/many",
		mutate:      before(func(c *recall) { c.req.Jobs = first(1000, c.req.Jobs) }),
	},
	{
		name:        "recall-first-thousand",
		description: "a recall returns only the first thousand runs",
		kinds:       lease,
		breaks:      "R-RECALL-2",
		check:       "recall/many",
		mutate:      after(func(c *recall) { c.answer.Runs = first(1000, c.answer.Runs) }),
	},
	{
		name:        "recall-holder-escaped",
		description: "a recall returns the holder's name without unescaping it",
		kinds:       lease,
		breaks:      "R-RECALL-1",
		check:       "names/instances",
		mutate: after(func(c *recall) {
			for i, r := range c.answer.Runs {
				c.answer.Runs[i].Holder = url.QueryEscape(r.Holder)
			}
		}),
	},
	{
		name:        "old-slots-not-recalled",
		description: "a sweeper forgets unfinished runs whose slot is more than a day ago",
		kinds:       lease,
		breaks:      "R-MEMORY-2",
		check:       "memory/unfinished",
		mutate: after(func(c *recall) {
			c.answer.Runs = slices.DeleteFunc(c.answer.Runs, func(r store.UnfinishedRun) bool { return old(r.Slot) })
		}),
	},

	{
		name:        "unknown-job-fails",
		description: "the history of a job that never ran is an error",
		kinds:       lease,
		breaks:      "R-HISTORY-1",
		check:       "history/unknown-job",
		mutate: after(func(c *history) {
			if c.err == nil && len(c.answer.Attempts) == 0 {
				c.err = errors.New("no such job")
			}
		}),
	},
	{
		name:        "history-from-replica",
		description: "history reads are 20 ms stale",
		kinds:       lease,
		breaks:      "R-HISTORY-3",
		check:       "history/read-at-once",
		mutate: func(r *rig) {
			seen := map[store.HistoryRequest]store.HistoryAnswer{}
			r.with(after(func(c *history) {
				if c.answer.Now-seen[c.req].Now >= 20 {
					seen[c.req] = c.answer
				}
				c.answer = seen[c.req]
			}))
		},
	},
	{
		name:        "history-at-most-64",
		description: "history keeps 64 runs of a job, whatever size is requested",
		kinds:       lease,
		breaks:      "R-HISTORY-2",
		check:       "history/trimmed",
		mutate: before(func(c *claim) {
			if c.req.HistorySize <= store.MaxHistory {
				c.req.HistorySize = min(c.req.HistorySize, 64)
			}
		}),
	},
	{
		name:        "history-earlier-errors-lost",
		description: "history has the error text of a run's last attempt only",
		kinds:       lease,
		breaks:      "R-HISTORY-1",
		check:       "history/order",
		mutate: after(func(c *history) {
			for i, a := range c.answer.Attempts {
				if i > 0 && a.Slot == c.answer.Attempts[i-1].Slot {
					c.answer.Attempts[i].Error = ""
				}
			}
		}),
	},
	{
		name:        "late-copy-overwrites",
		description: "a delayed duplicate of a claim writes its name into the record",
		kinds:       claimOnly,
		breaks:      "R-CLAIM-1",
		check:       "link/late-claim",
		mutate: func(r *rig) {
			last := map[run]string{}
			r.with(after(func(c *claim) { last[runOf(c)] = c.req.Instance }))
			r.with(after(func(c *history) {
				for i, a := range c.answer.Attempts {
					c.answer.Attempts[i].Instance = cmp.Or(last[run{job: c.req.Job, slot: a.Slot}], a.Instance)
				}
			}))
		},
	},

	{
		name:        "history-page-at-most-100",
		description: "a history page is truncated to a hundred attempts and then has no next page token",
		kinds:       lease,
		breaks:      "R-HISTORY-1",
		check:       "history/trimmed",
		mutate:      after(func(c *history) { c.answer.Attempts = first(100, c.answer.Attempts) }),
	},
	{
		name:        "history-page-counts",
		description: "a history page token is an offset, so an attempt repeats if a run is added between pages",
		kinds:       both,
		breaks:      "R-HISTORY-1",
		check:       "history/pages",
		mutate: instead(func(c *history) {
			from, err := strconv.Atoi(cmp.Or(c.req.Page, "0"))
			if err != nil || from < 0 {
				c.fail(store.ErrInvalid, "the page token must be a number")
				return
			}

			c.req.Page = ""
			c.send()
			if c.err != nil {
				return
			}

			all := c.attempts(c.req.Job)
			c.answer.Attempts = first(c.req.Limit, all[min(from, len(all)):])
			c.answer.Next = ""
			if next := from + c.req.Limit; next < len(all) {
				c.answer.Next = strconv.Itoa(next)
			}
		}),
	},
	{
		name:        "history-page-gone",
		description: "a page token is rejected as invalid if its run has since been trimmed",
		kinds:       lease,
		breaks:      "R-HISTORY-1",
		check:       "history/pages",
		mutate: after(func(c *history) {
			if c.req.Page != "" && len(c.answer.Attempts) == 0 {
				c.fail(store.ErrInvalid, "the page token must name an existing attempt")
			}
		}),
	},
	{
		name:        "history-pages-of-a-copy",
		description: "later pages of a history come from a snapshot taken for the first page",
		kinds:       both,
		breaks:      "R-HISTORY-1",
		check:       "history/pages",
		mutate:      pagesOfCopy(keepEnded),
	},
	{
		name:        "history-pages-lose-ended",
		description: "a run that ends after the first history page was read is missing from later pages",
		kinds:       both,
		breaks:      "R-HISTORY-1",
		check:       "history/pages",
		mutate:      pagesOfCopy(dropEnded),
	},
}

func first[T any](n int, all []T) []T { return all[:min(n, len(all))] }

// Values of the parameter drops of pagesOfCopy.
const (
	keepEnded = false
	dropEnded = true
)

// pagesOfCopy serves later pages from a snapshot taken at the first page. If drops is true, it also
// omits attempts that have ended since the snapshot.
func pagesOfCopy(drops bool) mutation {
	return func(r *rig) {
		copies := map[string][]store.Attempt{} // by job
		r.with(after(func(c *history) {
			if c.req.Page == "" {
				copies[c.req.Job] = c.attempts(c.req.Job)
			}

			var page []store.Attempt
			for _, then := range copies[c.req.Job] {
				matches := func(now store.Attempt) bool {
					isDropped := drops && now.Status != then.Status
					return now.Slot == then.Slot && now.Attempt == then.Attempt && !isDropped
				}
				if slices.ContainsFunc(c.answer.Attempts, matches) {
					page = append(page, then)
				}
			}
			c.answer.Attempts = page
		}))
	}
}
