package natsstore

import (
	"context"
	"maps"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// Jobs returns the newest slot of each job and its outcome.
func (b *claimOnlyBackend) Jobs(ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	page := jobsPage{names: slices.Compact(slices.Sorted(slices.Values(q.Jobs)))}
	var err error
	if len(page.names) == 0 {
		page, err = b.findPage(ctx, q.Page, min(q.Limit, maxPage))
	}
	if err == nil && page.runs == nil {
		page.runs, err = b.locateRuns(ctx, page.names)
	}
	if err != nil {
		return store.JobsAnswer{}, err
	}

	states, err := b.readStates(ctx, page)
	if err != nil {
		return store.JobsAnswer{}, err
	}
	return store.JobsAnswer{Jobs: states, Next: page.next}, nil
}

// jobsPage holds the jobs of one response.
type jobsPage struct {
	names []string                 // sorted
	next  string                   // the cursor of the next page
	runs  map[string][]runLocation // nil until the runs are located; may include other jobs
}

// listingTimeouts limits the listing of every run, in multiples of callTimeout.
const listingTimeouts = 5

// findPage returns the page that follows the cursor. A job's name occurs only in the subjects of its
// runs, so the server has to list every run for the first page.
func (b *claimOnlyBackend) findPage(ctx context.Context, cursor string, limit int) (jobsPage, error) {
	l := &b.settings.layout
	var runs map[string][]runLocation
	names, next, err := b.listings.Page(cursor, limit, func() ([]string, error) {
		messages, err := b.listRuns(ctx, l.allErasFilter(), listingTimeouts*b.settings.callTimeout)
		runs = l.groupRunsByJob(messages)
		return slices.Sorted(maps.Keys(runs)), err
	})
	return jobsPage{names: names, next: next, runs: runs}, err
}

// readStates reads the newest run of each job of the page, and omits the jobs that have none.
func (b *claimOnlyBackend) readStates(ctx context.Context, page jobsPage) ([]store.JobState, error) {
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()

	var names []string
	var lookups []lookup
	for _, name := range page.names {
		if runs := page.runs[name]; len(runs) > 0 {
			names = append(names, name)
			lookups = append(lookups, runs[0].lookup)
		}
	}

	var states []store.JobState
	for n, found := range b.lastMessagesWithHistory(ctx, lookups) {
		if found.err != nil {
			return nil, found.err
		}
		if found.storedRecord == nil { // removed since it was listed
			continue
		}

		slot := page.runs[names[n]][0].slot
		states = append(states, store.JobState{
			Job:         names[n],
			Granted:     true,
			Newest:      slot,
			Last:        found.attempt(slot),
			Schedule:    found.Schedule,
			Fingerprint: found.Fingerprint,
			HistorySize: found.HistorySize,
		})
	}
	return states, nil
}
