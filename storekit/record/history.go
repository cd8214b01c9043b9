package record

import (
	"cmp"
	"context"
	"slices"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	backends "github.com/anarchon-go/anarchon/storekit/backend"
)

// maxHistoryReads limits the reads of one history page when the job keeps changing.
const maxHistoryReads = 8

// History returns a page of a job's attempts.
func (b *backend) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	result := b.historyBatch(ctx, []store.HistoryRequest{q})[0]
	return result.Answer, result.Err
}

// historyBatch is History for several requests, in one read. It reads a page again if a step
// committed between the reads of its records, because the page could show a closed run without the
// grant that closed it.
func (b *backend) historyBatch(ctx context.Context, qs []store.HistoryRequest) []store.Result[store.HistoryAnswer] {
	results := make([]store.Result[store.HistoryAnswer], len(qs))
	var unread []historyPage
	for i, q := range qs {
		page, err := b.newHistoryPage(q, &results[i])
		if err != nil {
			results[i].Err = err
			continue
		}
		unread = append(unread, page)
	}

	for reads := 0; reads < maxHistoryReads && len(unread) > 0; reads++ {
		unread = b.readHistories(ctx, unread)
	}
	return results
}

// historyPage is a history request with the keys that it reads.
type historyPage struct {
	store.HistoryRequest
	from   rules.Place
	key    string // of the job's record
	past   Range  // the ended attempts
	result *store.Result[store.HistoryAnswer]
}

func (b *backend) newHistoryPage(q store.HistoryRequest, result *store.Result[store.HistoryAnswer]) (historyPage, error) {
	from, err := rules.ParsePlace(q.Page)
	if err != nil {
		return historyPage{}, err
	}

	key := b.space.job(q.Job)
	past := lastInPrefix(runPrefix(key), q.Limit+1)
	if from != rules.First {
		past.To = runKey(key, from.Slot, from.Attempt)
	}
	return historyPage{HistoryRequest: q, from: from, key: key, past: past, result: result}, nil
}

// readHistories sets the result of each page, and returns the pages that are torn. It reads a job's
// record before its history, so that an attempt that ends in between is seen twice instead of being
// missed.
func (b *backend) readHistories(ctx context.Context, pages []historyPage) (torn []historyPage) {
	var ranges []Range
	for _, p := range pages {
		ranges = append(ranges, keyRange(p.key), p.past)
	}
	byKey, now, readErr := b.read(ctx, ranges...)

	byJob := byKey.groupByJob()
	for _, p := range pages {
		if readErr != nil {
			*p.result = store.Result[store.HistoryAnswer]{Err: readErr}
			continue
		}

		answer, isTorn, err := p.decode(byJob[p.key], now)
		*p.result = store.Result[store.HistoryAnswer]{Answer: answer, Err: err}
		if isTorn {
			torn = append(torn, p)
		}
	}
	return torn
}

// decode returns the page from the records of its job. torn reports that the history has an ended
// attempt that the job's record shows as open or does not have yet.
func (p *historyPage) decode(byKey recordMap, now int64) (answer store.HistoryAnswer, torn bool, err error) {
	job := loadJob(byKey, p.key, p.Job)
	if job.err != nil {
		return store.HistoryAnswer{}, false, job.err
	}

	// byKey may also have the records of another page of the job.
	keys := slices.DeleteFunc(byKey.keys(runPrefix(p.key)), func(k string) bool { return k >= p.past.To })
	keys = keys[max(0, len(keys)-p.past.Limit):]

	answer = store.HistoryAnswer{Now: now}
	for _, k := range keys {
		a, err := byKey.attempt(k)
		if err != nil {
			return store.HistoryAnswer{}, false, err
		}

		run := job.Run(a.Slot)
		shownAsOpen := run != nil && run.Token == a.Token && run.Open()
		notGrantedYet := a.Token > job.LastToken
		torn = torn || notGrantedYet || shownAsOpen
		answer.Attempts = append(answer.Attempts, a.Record())
	}

	for _, a := range job.Runs {
		if _, ended := byKey[runKey(p.key, a.Slot, a.Attempt)]; !ended && p.from.Precedes(&a.Entry) {
			answer.Attempts = append(answer.Attempts, a.Record())
		}
	}

	slices.SortFunc(answer.Attempts, func(x, y store.Attempt) int {
		return cmp.Or(cmp.Compare(y.Slot, x.Slot), cmp.Compare(y.Attempt, x.Attempt))
	})
	backends.CutHistory(&answer, p.Limit)
	return answer, torn, nil
}
