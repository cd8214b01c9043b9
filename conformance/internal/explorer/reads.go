package explorer

import (
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// maxPages bounds a listing, so that a cursor that makes no progress fails the check. All pages of a
// listing go through one process, as a host's do, because a process may cache what it is listing.
const maxPages = 2000

// drawFilter returns the job names for a recall, which may be unsorted, repeated or unknown. Nil
// selects all jobs.
func (e *explorer) drawFilter() []string {
	first := e.episode.jobs[0].name
	second := e.episode.jobs[1].name
	return pick(e, nil, []string{first}, []string{first}, []string{second}, []string{second, first},
		[]string{first, e.r.Job("unknown"), pick(e, e.jobs...).name, first})
}

// selectJobs returns the explorer's jobs that a filter selects.
func (e *explorer) selectJobs(filter []string) []*job {
	return slices.DeleteFunc(slices.Clone(e.jobs), func(j *job) bool { return filter != nil && !slices.Contains(filter, j.name) })
}

// verifySelected fails if a recall returned a job that does not exist or that it did not request.
func (e *explorer) verifySelected(rule string, filter []string, name string) {
	mayBeOfOtherCheck := filter == nil && !e.isolated
	if mayBeOfOtherCheck || e.isLeftover(name) {
		return
	}

	if !slices.Contains(namesOf(e.selectJobs(filter)), name) {
		e.fail(rule, name, fmt.Sprintf("only requested jobs that exist, which excludes %q", name))
	}
}

func (e *explorer) readUnfinished(filter []string) {
	q := store.UnfinishedRequest{Jobs: filter}
	c := e.begin(q)
	got := c.Unfinished(filter...)
	e.record(got.Now, describe(q), fmt.Sprintf("%d runs, Now: %d", len(got.Runs), got.Now), filter...)

	for _, u := range got.Runs {
		e.verifySelected("R-RECALL-1", filter, u.Job)
	}
	for _, j := range e.selectJobs(filter) {
		runs := slices.DeleteFunc(slices.Clone(got.Runs), func(u store.UnfinishedRun) bool { return u.Job != j.name })
		e.verify("R-RECALL-1", j.name, j.leases().unfinished(got.Now, got.Returned.Sub(got.Called), runs))
	}
}

// readHistory reads all pages of a job's history.
func (e *explorer) readHistory(j *job, limit int) {
	var attempts []store.Attempt
	q := store.HistoryRequest{Job: j.name, Limit: limit}
	c := e.begin(q)
	for range maxPages {
		got := c.HistoryPage(q)
		e.record(got.Now, describe(q), fmt.Sprintf("%d attempts, Next: %q", len(got.Attempts), got.Next), j.name)

		attempts = append(attempts, got.Attempts...)
		q.Page = got.Next
		if q.Page == "" {
			e.verify("R-HISTORY-1", j.name, j.rules.history(attempts))
			return
		}
	}
	e.fail("R-HISTORY-1", j.name, fmt.Sprintf("a last page within %d pages", maxPages))
}

func (e *explorer) readSomeJobs() {
	q := store.JobsRequest{Jobs: e.drawFilter(), Limit: pick(e, 1+len(e.jobs)/4, 10, store.MaxHistory)}
	if q.Jobs == nil && !e.isolated {
		q.Limit = store.MaxHistory // other checks have many jobs
	}
	if q.Jobs != nil {
		q.Limit = pick(e, 0, 1, q.Limit) // it does not apply to named jobs
	}

	j := e.drawJob()
	if e.chance(35) {
		q.OpenSlot = j.slot + j.slotGap*pick[int64](e, -1, 0, 0, 1)
	}

	e.readJobs(q)
}

// readJobs reads all pages of a recall of jobs.
func (e *explorer) readJobs(q store.JobsRequest) {
	states := map[string]store.JobState{}
	previous := ""
	c := e.begin(q)
	for range maxPages {
		got := c.Jobs(q)
		response := fmt.Sprintf("%d jobs, Next: %q, Filtered: %t, Open: %q", len(got.Jobs), got.Next, got.Filtered, got.Open)
		e.record(got.Now, describe(q), response, q.Jobs...)

		switch {
		case got.Filtered:
			e.verifyOpen(q, got)
			return
		case q.Jobs == nil && len(got.Jobs) > q.Limit:
			e.fail("R-RECALL-3", "", "a page that respects the limit")
		case q.Jobs != nil && got.Next != "":
			e.fail("R-RECALL-3", "", "all named jobs in one response, without a next page")
		}

		for _, s := range got.Jobs {
			e.verifySelected("R-RECALL-3", q.Jobs, s.Job)
			if e.isolated && s.Job <= previous {
				e.fail("R-RECALL-3", s.Job, fmt.Sprintf("jobs in order and without duplicates, but %q follows %q", s.Job, previous))
			}
			states[s.Job] = s
			previous = s.Job
		}

		q.Page = got.Next
		if q.Page == "" {
			for _, j := range e.selectJobs(q.Jobs) {
				e.verifyState(j, states[j.name])
			}
			return
		}
	}
	e.fail("R-RECALL-3", "", fmt.Sprintf("a last page within %d pages", maxPages))
}

func (e *explorer) verifyState(j *job, got store.JobState) {
	e.verify("R-RECALL-3", j.name, j.rules.state(e.now, got))

	fingerprints, sizes := e.storedSettings(j)
	if !isZeroOr(got.Fingerprint, fingerprints...) || !isZeroOr(got.HistorySize, sizes...) {
		e.fail("R-RECALL-3", j.name, "the fingerprint and history size of the last granted claim or of a claim after it"+butGot+describe(got))
	}
}

// verifyOpen verifies a response that the store filtered by the open slot.
func (e *explorer) verifyOpen(q store.JobsRequest, got store.JobsAnswer) {
	if q.Jobs == nil || q.OpenSlot == 0 {
		e.fail("R-RECALL-3", "", "an unfiltered response, because the filter needs both job names and an open slot")
	}

	for _, name := range q.Jobs {
		isOpen := !slices.ContainsFunc(e.selectJobs([]string{name}), func(j *job) bool {
			newest, granted := j.rules.newest()
			return granted && newest == q.OpenSlot
		})
		if isOpen && !slices.Contains(got.Open, name) {
			e.fail("R-RECALL-3", name, fmt.Sprintf("%q among the open jobs, because its newest granted slot is not the open slot", name))
		}
	}
}
