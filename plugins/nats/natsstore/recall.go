package natsstore

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// maxPage limits the entries of one page, and thereby the duration of a call.
const maxPage = 1000

// History returns a page of a job's runs. It merges the claims stream, which is current but covers
// only the memory window, with the history stream, which lags slightly. The history size is taken
// from the claim that won the newest slot.
func (b *claimOnlyBackend) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	page, err := rules.ParsePlace(q.Page)
	if err != nil {
		return store.HistoryAnswer{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	jobs, err := b.locateRuns(ctx, []string{q.Job})
	runs := jobs[q.Job]
	if err != nil || len(runs) == 0 {
		return store.HistoryAnswer{}, err
	}

	from := sort.Search(len(runs), func(i int) bool {
		return page.Precedes(&store.Attempt{Slot: runs[i].slot, Attempt: 1})
	})
	end := min(len(runs), from+min(q.Limit, maxPage))
	lookups := []lookup{runs[0].lookup} // the newest slot's record holds the history size
	for _, r := range runs[from:end] {
		lookups = append(lookups, r.lookup)
	}

	results := b.lastMessagesWithHistory(ctx, lookups)
	newest, onPage := results[0], results[1:]
	if newest.err != nil {
		return store.HistoryAnswer{}, newest.err
	}

	size := store.MaxHistory
	if newest.storedRecord != nil && newest.HistorySize > 0 {
		size = newest.HistorySize
	}

	var answer store.HistoryAnswer
	for i, found := range onPage {
		runIndex := from + i
		switch {
		case found.err != nil:
			return store.HistoryAnswer{}, found.err
		case found.storedRecord == nil: // trimmed since it was listed
		case runIndex < size:
			answer.Attempts = append(answer.Attempts, found.attempt(runs[runIndex].slot))
		}
	}

	if len(answer.Attempts) > 0 && end < min(len(runs), size) {
		answer.Next = rules.Place{Slot: runs[end-1].slot, Attempt: 1}.String()
	}
	return answer, nil
}

// runLocation is the stream and subject that hold the record of a run.
type runLocation struct {
	lookup
	slot int64
	era  era
}

// maxConcurrentLists is the number of jobs whose subjects are listed concurrently.
const maxConcurrentLists = 128

// locateRuns finds the runs of the named jobs. It lists each job separately, so that the cost does not
// depend on the other jobs.
func (b *claimOnlyBackend) locateRuns(ctx context.Context, names []string) (map[string][]runLocation, error) {
	l := &b.settings.layout
	lists := make([][]lookup, len(names))
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(maxConcurrentLists)
	for i, name := range names {
		all.Go(func() (err error) {
			lists[i], err = b.listRuns(ctx, l.jobFilter(name), b.settings.callTimeout)
			return err
		})
	}

	err := all.Wait()
	return l.groupRunsByJob(slices.Concat(lists...)), err
}

// listRuns lists the messages that match filter. It lists the claims stream first, for the reason given
// at lastMessagesWithHistory.
func (b *claimOnlyBackend) listRuns(ctx context.Context, filter string, timeout time.Duration) (found []lookup, _ error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	if _, err := b.currentStreams(ctx); err != nil {
		return nil, err
	}

	for _, stream := range []string{b.settings.layout.claims, b.settings.layout.history} {
		subjects, err := b.api.subjects(ctx, stream, filter)
		if err != nil {
			b.streamCache.invalidateIfMissing(err)
			return nil, err
		}
		for _, s := range subjects {
			found = append(found, lookup{stream: stream, subject: s})
		}
	}
	return found, nil
}

// groupRunsByJob groups messages by job, newest slot first, and keeps one message per slot.
//
// The later era wins, because a stream that is recreated right after its deletion may still contain
// old messages. Within an era the claims stream wins, because its name sorts first.
func (l *layout) groupRunsByJob(messages []lookup) map[string][]runLocation {
	jobs := map[string][]runLocation{}
	for _, m := range messages {
		e, slot, ok := parseSubject(m.subject)
		name, named := l.jobOf(m.subject)
		if ok && named {
			jobs[name] = append(jobs[name], runLocation{lookup: m, slot: slot, era: e})
		}
	}

	for name, runs := range jobs {
		slices.SortFunc(runs, func(x, y runLocation) int {
			return cmp.Or(cmp.Compare(y.slot, x.slot), cmp.Compare(y.era, x.era), cmp.Compare(x.stream, y.stream))
		})
		jobs[name] = slices.CompactFunc(runs, func(x, y runLocation) bool { return x.slot == y.slot })
	}
	return jobs
}

// lastMessagesWithHistory performs the lookups, and falls back to the history stream for messages
// that the claims stream no longer has. This order misses nothing, because the server copies a
// record long before it expires from the claims stream.
func (b *claimOnlyBackend) lastMessagesWithHistory(ctx context.Context, lookups []lookup) []lookupResult {
	all := b.api.lastMessages(ctx, lookups)

	history := b.settings.layout.history
	var again []lookup
	var at []int // the index in lookups of each element of again
	for n, found := range all {
		b.streamCache.invalidateIfMissing(found.err)
		if found.storedRecord == nil && found.err == nil && lookups[n].stream != history {
			again = append(again, lookup{stream: history, subject: lookups[n].subject})
			at = append(at, n)
		}
	}

	for k, found := range b.api.lastMessages(ctx, again) {
		b.streamCache.invalidateIfMissing(found.err)
		all[at[k]] = found
	}
	return all
}
