package model

import (
	"cmp"
	"iter"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// Unfinished returns the runs that have begun and not ended, by slot. The job's
// name is the caller's to fill in.
func (j *Job) Unfinished(now int64) []store.UnfinishedRun {
	return j.appendUnfinished(nil, "", now)
}

func (j *Job) appendUnfinished(runs []store.UnfinishedRun, name string, now int64) []store.UnfinishedRun {
	do := j.begin(now)
	j.job.CutLeases(now)
	j.keep()
	for _, a := range j.job.Runs {
		u := j.job.Recall(a, now)
		u.Job = name
		if do.recall(&u, a) {
			runs = append(runs, u)
		}
	}
	return runs
}

// State returns what a recall of jobs says of this one. The job's name is the caller's to
// fill in.
func (j *Job) State(now int64) store.JobState {
	do := j.begin(now)
	j.job.CutLeases(now)
	j.keep()
	slot := j.job.Latest(now)
	state := j.job.State(cmp.Or(j.job.Run(slot), j.ended(slot)), now)
	do.state(j, &state)
	return state
}

// History returns a page of the job's attempts, newest first: by slot, then by
// attempt. An unfinished run's attempts are among them. The error is a
// [store.InvalidError]: the page is none of this model's.
func (j *Job) History(now int64, req store.HistoryRequest) (store.HistoryAnswer, error) {
	return page(j.bends(), now, req, j.attempts)
}

// page picks the request's page from all attempts.
func page(do *bends, now int64, req store.HistoryRequest, attempts iter.Seq[store.Attempt]) (store.HistoryAnswer, error) {
	after, err := do.parsePage(req.Page)
	if err != nil {
		return store.HistoryAnswer{}, err
	}
	page := store.HistoryAnswer{Now: now}
	for a := range do.shown(attempts) {
		if !do.precedes(after, a) {
			continue
		}
		if len(page.Attempts) == req.Limit {
			page.Next = rules.PlaceOf(&page.Attempts[req.Limit-1]).String()
			break
		}
		page.Attempts = append(page.Attempts, a)
	}
	return page, nil
}

// attempts yields all attempts held, newest first.
func (j *Job) attempts(yield func(store.Attempt) bool) {
	u, p := len(j.job.Runs)-1, len(j.past)-1
	for u >= 0 || p >= 0 {
		var a *rules.Attempt
		if p < 0 || u >= 0 && j.job.Runs[u].Slot >= j.past[p].Slot {
			a, u = j.job.Runs[u], u-1
		} else {
			a, p = j.past[p], p-1
		}
		if !yield(a.Entry) {
			return
		}
	}
}
