package natsstore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sort"
	"strconv"

	"golang.org/x/sync/errgroup"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// maxPage bounds the attempts of one answer, and so how long it takes.
const maxPage = 1000

// History recalls a page of a job's runs: those of the claims stream, which has
// every record of the window at once, and those of the history stream, which
// follows it. The history size is that of the claim that won the newest slot.
func (b *Backend) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	page, err := rules.ParsePlace(q.Page)
	if err != nil {
		return store.HistoryAnswer{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	jobs, err := b.locate(ctx, []string{q.Job})
	runs := jobs[q.Job]
	if err != nil || len(runs) == 0 {
		return store.HistoryAnswer{}, err
	}
	from := sort.Search(len(runs), func(i int) bool { return page.Precedes(&store.Attempt{Slot: runs[i].slot, Attempt: 1}) })
	end := min(len(runs), from+min(q.Limit, maxPage))
	finds := []find{runs[0].find} // the newest slot's record says how many there are to be
	for _, r := range runs[from:end] {
		finds = append(finds, r.find)
	}
	var answer store.HistoryAnswer
	size := store.MaxHistory
	for n, f := range b.lastOf(ctx, finds) {
		switch {
		case f.err != nil:
			return store.HistoryAnswer{}, f.err
		case f.stored == nil: // it was trimmed while we read
		case n == 0 && f.HistorySize > 0:
			size = f.HistorySize
		case n > 0 && from+n <= size:
			answer.Attempts = append(answer.Attempts, f.attempt(runs[from+n-1].slot))
		}
	}
	if len(answer.Attempts) > 0 && end < min(len(runs), size) {
		answer.Next = strconv.FormatInt(runs[end-1].slot, 10)
	}
	return answer, nil
}

// Jobs recalls the newest slot of jobs and what became of it. The server lists the
// subjects for it: all that the history holds, where more than a few jobs are asked for.
func (b *Backend) Jobs(ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	names := slices.Compact(slices.Sorted(slices.Values(q.Jobs)))
	jobs, err := b.locate(ctx, names)
	if err != nil {
		return store.JobsAnswer{}, err
	}
	var answer store.JobsAnswer
	if len(names) == 0 {
		names, answer.Next = backend.NamesAfter(slices.Sorted(maps.Keys(jobs)), q.Page, min(q.Limit, maxPage))
	}
	names = slices.DeleteFunc(names, func(name string) bool { return jobs[name] == nil })
	finds := make([]find, len(names))
	for n, name := range names {
		finds[n] = jobs[name][0].find
	}
	for n, f := range b.lastOf(ctx, finds) {
		if f.err != nil {
			return store.JobsAnswer{}, f.err
		}
		if slot := jobs[names[n]][0].slot; f.stored != nil { // else it was removed while we read
			answer.Jobs = append(answer.Jobs, store.JobState{
				Job: names[n], Granted: true, Newest: slot, Last: f.attempt(slot), Schedule: f.Schedule,
				Fingerprint: f.Fingerprint, HistorySize: f.HistorySize,
			})
		}
	}
	return answer, nil
}

// located is where the record of a run lies.
type located struct {
	find
	slot int64
	era  era
}

// fewJobs is up to how many jobs are asked for one by one. For more the subjects of all
// are listed at once, unless the streams are remote, where a long list is expensive.
const fewJobs = 8

// maxConcurrentLists is the number of jobs whose subjects are listed concurrently.
const maxConcurrentLists = 128

// locate finds the runs of the jobs, or of all if there are no names; maybe of more than was asked
// for. It looks into the claims stream first: see lastOf.
func (b *Backend) locate(ctx context.Context, names []string) (map[string][]located, error) {
	if _, err := b.home(ctx); err != nil {
		return nil, err
	}
	l := &b.settings.layout
	filters := []string{l.everything()}
	if len(names) > 0 && (len(names) <= fewJobs || !b.api.isLocal()) {
		filters = nil
		for _, name := range names {
			filters = append(filters, l.job(name))
		}
	}
	lists := make([][]find, len(filters))
	var all errgroup.Group
	all.SetLimit(maxConcurrentLists)
	for i, filter := range filters {
		all.Go(func() error {
			for _, stream := range []string{l.claims, l.history} {
				subjects, err := b.api.subjects(ctx, stream, filter)
				if err != nil {
					b.homes.doubt(err)
					return err
				}
				for _, s := range subjects {
					lists[i] = append(lists[i], find{stream, s})
				}
			}
			return nil
		})
	}
	err := all.Wait()
	return l.runs(slices.Concat(lists...)), err
}

// runs sorts messages by their jobs, the newest slot first, one of each. Of two eras the later
// counts: a server that makes a stream just after it removed one of that name may find the old
// messages in it. Of two streams that of the claims does, whose name comes first.
func (l *layout) runs(messages []find) map[string][]located {
	jobs := map[string][]located{}
	for _, m := range messages {
		e, slot, ok := parseSubject(m.subject)
		if name, named := l.jobOf(m.subject); ok && named {
			jobs[name] = append(jobs[name], located{m, slot, e})
		}
	}
	for name, runs := range jobs {
		slices.SortFunc(runs, func(x, y located) int {
			return cmp.Or(cmp.Compare(y.slot, x.slot), cmp.Compare(y.era, x.era), cmp.Compare(x.stream, y.stream))
		})
		jobs[name] = slices.CompactFunc(runs, func(x, y located) bool { return x.slot == y.slot })
	}
	return jobs
}

// lastOf looks up messages, and in the history those that the claims stream no longer has. Who looks
// in this order misses nothing: a record is copied long before the first forgets it.
func (b *Backend) lastOf(ctx context.Context, finds []find) []found {
	all, history := b.api.last(ctx, finds), b.settings.layout.history
	var again []find
	var at []int
	for n, f := range all {
		b.homes.doubt(f.err)
		if f.stored == nil && f.err == nil && finds[n].stream != history {
			again = append(again, find{history, finds[n].subject})
			at = append(at, n)
		}
	}
	for k, f := range b.api.last(ctx, again) {
		b.homes.doubt(f.err)
		all[at[k]] = f
	}
	return all
}
