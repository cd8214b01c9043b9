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
	{"recall-ignores-names", "a recall by job name lists all jobs", lease, "R-RECALL-1", "explore/rules",
		before(func(c *recall) {
			if c.req.Validate() == nil {
				c.req.Jobs = nil
			}
		})},
	{"recall-few-names", "recall of more than a thousand jobs reads only the first thousand", lease, "R-RECALL-1", "recall/many",
		before(func(c *recall) { c.req.Jobs = first(1000, c.req.Jobs) })},
	{"recall-first-thousand", "a recall returns only the first thousand runs", lease, "R-RECALL-2", "recall/many",
		after(func(c *recall) { c.answer.Runs = first(1000, c.answer.Runs) })},
	{"recall-holder-escaped", "a recall returns the holder's name without unescaping it", lease, "R-RECALL-1", "names/instances",
		after(func(c *recall) {
			for i, r := range c.answer.Runs {
				c.answer.Runs[i].Holder = url.QueryEscape(r.Holder)
			}
		})},
	{"old-slots-not-recalled", "a sweeper forgets unfinished runs whose slot is more than a day ago", lease, "R-MEMORY-2", "memory/unfinished",
		after(func(c *recall) {
			c.answer.Runs = slices.DeleteFunc(c.answer.Runs, func(r store.UnfinishedRun) bool { return old(r.Slot) })
		})},

	{"unknown-job-fails", "the history of a job that never ran is an error", lease, "R-HISTORY-1", "history/unknown-job",
		after(func(c *history) {
			if c.err == nil && len(c.answer.Attempts) == 0 {
				c.err = errors.New("no such job")
			}
		})},
	{"history-from-replica", "history reads are 20 ms stale", lease, "R-HISTORY-3", "history/read-at-once",
		func(r *rig) {
			seen := map[store.HistoryRequest]store.HistoryAnswer{}
			r.with(after(func(c *history) {
				if c.answer.Now-seen[c.req].Now >= 20 {
					seen[c.req] = c.answer
				}
				c.answer = seen[c.req]
			}))
		}},
	{"history-at-most-64", "history keeps 64 runs of a job, whatever size is requested", lease, "R-HISTORY-2", "history/trimmed",
		before(func(c *claim) {
			if c.req.HistorySize <= store.MaxHistory {
				c.req.HistorySize = min(c.req.HistorySize, 64)
			}
		})},
	{"history-earlier-errors-lost", "history has the error text of a run's last attempt only", lease, "R-HISTORY-1", "history/order",
		after(func(c *history) {
			for i, a := range c.answer.Attempts {
				if i > 0 && a.Slot == c.answer.Attempts[i-1].Slot {
					c.answer.Attempts[i].Error = ""
				}
			}
		})},
	{"late-copy-overwrites", "a delayed duplicate of a claim writes its name into the record", claimOnly, "R-CLAIM-1", "link/late-claim",
		func(r *rig) {
			last := map[run]string{}
			r.with(after(func(c *claim) { last[runOf(c)] = c.req.Instance }))
			r.with(after(func(c *history) {
				for i, a := range c.answer.Attempts {
					c.answer.Attempts[i].Instance = cmp.Or(last[run{job: c.req.Job, slot: a.Slot}], a.Instance)
				}
			}))
		}},

	{"history-page-at-most-100", "a history page is truncated to a hundred attempts and then has no next page token", lease, "R-HISTORY-1", "history/trimmed",
		after(func(c *history) { c.answer.Attempts = first(100, c.answer.Attempts) })},
	{"history-page-counts", "a history page token is an offset, so an attempt repeats if a run is added between pages", both, "R-HISTORY-1", "history/pages",
		instead(func(c *history) {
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
		})},
	{"history-page-gone", "a page token is rejected as invalid if its run has since been trimmed", lease, "R-HISTORY-1", "history/pages",
		after(func(c *history) {
			if c.req.Page != "" && len(c.answer.Attempts) == 0 {
				c.fail(store.ErrInvalid, "the page token must name an existing attempt")
			}
		})},
	{"history-pages-of-a-copy", "later pages of a history come from a snapshot taken for the first page", both, "R-HISTORY-1", "history/pages",
		pagesOfCopy(false)},
	{"history-pages-lose-ended", "a run that ends after the first history page was read is missing from later pages", both, "R-HISTORY-1", "history/pages",
		pagesOfCopy(true)},
}

func first[T any](n int, all []T) []T { return all[:min(n, len(all))] }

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
				if slices.ContainsFunc(c.answer.Attempts, func(now store.Attempt) bool {
					return now.Slot == then.Slot && now.Attempt == then.Attempt && (!drops || now.Status == then.Status)
				}) {
					page = append(page, then)
				}
			}
			c.answer.Attempts = page
		}))
	}
}
