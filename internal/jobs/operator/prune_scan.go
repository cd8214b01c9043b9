package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// Selection selects jobs by name.
type Selection struct {
	Names  []string // if not empty, only these jobs are read, and the store lists nothing
	Prefix string
	Match  func(job string) bool // narrows the selection further; nil matches every name
}

func (s Selection) contains(job string) bool {
	return strings.HasPrefix(job, s.Prefix) && (s.Match == nil || s.Match(job))
}

// storedJob is what the store holds about one job, apart from its history.
type storedJob struct {
	name    string
	state   store.JobState      // zero if the job was never granted a run or paused
	stored  store.ControlRecord // zero if the job has no record
	record  control.Job         // the decoded value of stored
	damaged bool                // stored cannot be decoded

	unreadable bool // the store failed to return state
}

func newStoredJob(name string, state store.JobState, stored store.ControlRecord) storedJob {
	record, err := control.Decode[control.Job](stored)
	return storedJob{name: name, state: state, stored: stored, record: record.Value, damaged: err != nil}
}

// ranSinceForgotten reports whether a grant has ended the forgetting.
func (j *storedJob) ranSinceForgotten() bool {
	return control.RanAt(j.state.Last) > j.record.ForgottenAt
}

// visitFunc receives one page of jobs, which is not empty, and the store's time.
type visitFunc func(jobs []storedJob, now int64) error

// scanJobs passes the selected jobs to visit, and holds only one page in memory. A job can appear
// twice, because a store may repeat a record in a listing. If the store cannot list control records,
// the scan lacks the jobs that have only a record.
func scanJobs(ctx context.Context, s store.Store, sel Selection, visit visitFunc) error {
	if len(sel.Names) == 0 {
		return scanBatch(ctx, s, sel, nil, visit)
	}

	var unrecorded error // does not end the scan, because the next batches may have jobs with a record
	for names := range slices.Chunk(distinct(sel.Names), store.MaxControlRecords) {
		err := scanBatch(ctx, s, sel, names, visit)
		if _, ok := errors.AsType[unrecordedError](err); ok {
			unrecorded = err
		} else if err != nil {
			return err
		}
	}
	return unrecorded
}

// scanBatch is like scanJobs for names that fit in one request. Without names, it lists the jobs.
func scanBatch(ctx context.Context, s store.Store, sel Selection, names []string, visit visitFunc) error {
	// First visit the jobs that have a control record.
	recordsListed := true
	recordsReq := store.GetControlRequest{Keys: jobKeys(names), Limit: store.MaxControlRecords}
	if len(names) == 0 {
		recordsReq.Prefix = control.JobKey(sel.Prefix)
	}
	err := forEachPage(ctx, &recordsReq.Page, func() (string, error) {
		ans, err := store.GetControl(ctx, s, recordsReq)
		if err != nil {
			recordsListed = !errors.Is(err, store.ErrUnsupported)
			return "", ignoreUnsupported(err)
		}
		return ans.Next, visitRecords(ctx, s, sel, ans.Records, visit)
	})
	if err != nil {
		return err
	}

	// Then list the states, to find the jobs that were not visited yet.
	statesReq := store.JobsRequest{Jobs: names, Limit: store.MaxControlRecords}
	return forEachPage(ctx, &statesReq.Page, func() (string, error) {
		ans, err := store.Jobs(ctx, s, statesReq)
		if err != nil && recordsListed {
			return "", unrecordedError{err}
		} else if err != nil {
			return "", err
		}
		return ans.Next, visitStates(ctx, s, sel, ans.Jobs, recordsListed, visit)
	})
}

// unrecordedError is the error of a scan that has visited all jobs with a record, and then failed to
// list the others. One damaged job is enough for that.
type unrecordedError struct{ error }

func (e unrecordedError) Unwrap() error { return e.error }

// forEachPage calls read until it returns no next page, and advances the cursor between the calls.
func forEachPage(ctx context.Context, cursor *string, read func() (next string, err error)) error {
	for ctx.Err() == nil {
		next, err := read()
		if err != nil || next == "" {
			return err
		}
		if next == *cursor {
			return fmt.Errorf("the plugin returned page %q as its own next page; report this bug to the plugin's author", next)
		}
		*cursor = next
	}
	return notApplied{ctx.Err()}
}

// visitRecords visits the selected jobs of a page of records.
func visitRecords(ctx context.Context, s store.Store, sel Selection, records []store.ControlRecord, visit visitFunc) error {
	byName := make(map[string]store.ControlRecord, len(records))
	var names []string
	for _, r := range records {
		name := strings.TrimPrefix(r.Key, control.JobKey(""))
		if sel.contains(name) && store.CheckName("job", name) == nil {
			byName[name] = r
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}

	slices.Sort(names)
	var jobs []storedJob
	var now int64
	read := func(names []string) (map[string]store.JobState, error) {
		states, at, err := readStates(ctx, s, names)
		now = cmp.Or(now, at)
		return states, err
	}

	requests := splitter[string]{
		send: func(names []string) error {
			states, err := read(names)
			if err != nil {
				return err
			}
			for _, name := range names {
				jobs = append(jobs, newStoredJob(name, states[name], byName[name]))
			}
			return nil
		},
		probe: func() error {
			_, err := read([]string{probeJob})
			return err
		},
		skip: func(name string, _ error) error {
			jobs = append(jobs, storedJob{name: name, unreadable: true})
			return nil
		},
	}
	if err := requests.sendAll(ctx, names); err != nil {
		return err
	}
	return visit(jobs, now)
}

// visitStates visits the selected jobs of a page of states. If recordsListed is true, the jobs that
// have a record were visited already.
func visitStates(ctx context.Context, s store.Store, sel Selection, states []store.JobState, recordsListed bool, visit visitFunc) error {
	states = slices.DeleteFunc(states, func(state store.JobState) bool { return !sel.contains(state.Job) })
	if len(states) == 0 {
		return nil
	}

	keys := make([]string, len(states))
	for i := range states {
		keys[i] = control.JobKey(states[i].Job)
	}
	ans, err := store.GetControl(ctx, s, store.GetControlRequest{Keys: keys})
	if err != nil {
		return err
	}

	byKey := make(map[string]store.ControlRecord, len(ans.Records))
	for _, r := range ans.Records {
		byKey[r.Key] = r
	}

	var jobs []storedJob
	for i, state := range states {
		if stored, exists := byKey[keys[i]]; !exists || !recordsListed {
			jobs = append(jobs, newStoredJob(state.Job, state, stored))
		}
	}
	if len(jobs) == 0 {
		return nil
	}
	return visit(jobs, ans.Now)
}
