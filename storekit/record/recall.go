package record

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	backends "github.com/anarchon-go/anarchon/storekit/backend"
)

const (
	readJobs  = 1000 // records of jobs that are read at once
	readNamed = 100  // of jobs that were named, each a range
)

// Unfinished recalls the unfinished runs of the jobs, or, without names, of all jobs of
// the namespace.
func (b *backend) Unfinished(ctx context.Context, q store.UnfinishedRequest) (answer store.UnfinishedAnswer, err error) {
	answer.Now, err = b.recall(ctx, q.Jobs, func(p *page, now int64) {
		for _, a := range p.Runs {
			u := p.Recall(a, now)
			u.Job = p.name
			answer.Runs = append(answer.Runs, u)
		}
	})
	if err != nil {
		return store.UnfinishedAnswer{}, err
	}
	slices.SortFunc(answer.Runs, func(x, y store.UnfinishedRun) int {
		return cmp.Or(strings.Compare(x.Job, y.Job), cmp.Compare(x.Slot, y.Slot))
	})
	return answer, nil
}

// Jobs recalls what is known of jobs: their records, and, of those that are idle, the run of
// the newest slot.
func (b *backend) Jobs(ctx context.Context, q store.JobsRequest) (answer store.JobsAnswer, err error) {
	var jobs []*page
	answer.Now, err = b.recall(ctx, q.Jobs, func(p *page, _ int64) {
		if len(q.Jobs) > 0 || p.name > q.Page {
			jobs = append(jobs, p)
		}
	})
	if err != nil {
		return store.JobsAnswer{}, err
	}
	slices.SortFunc(jobs, func(x, y *page) int { return cmp.Compare(x.name, y.name) })
	if len(q.Jobs) == 0 && len(jobs) > q.Limit {
		jobs = jobs[:q.Limit]
		answer.Next = jobs[q.Limit-1].name
	}
	for some := range slices.Chunk(jobs, readNamed) {
		var idle []Range
		for _, p := range some {
			if slot := p.Latest(answer.Now); p.Granted && p.Run(slot) == nil {
				idle = append(idle, one(p.key), lastUnder(slotPrefix(p.key, slot), 1))
			}
		}
		ended, _, err := b.read(ctx, idle...)
		if err != nil {
			return store.JobsAnswer{}, err
		}
		for _, p := range some {
			slot := p.Latest(answer.Now)
			last := p.Run(slot)
			if keys := ended.keys(slotPrefix(p.key, slot)); len(keys) > 0 {
				last, _ = ended.attempt(keys[len(keys)-1]) // the history tells what is wrong with it
			}
			s := p.State(last, answer.Now)
			s.Job = p.name
			answer.Jobs = append(answer.Jobs, s)
		}
	}
	return answer, nil
}

// read reads without a lock, if there is something to read.
func (b *backend) read(ctx context.Context, ranges ...Range) (found, int64, error) {
	if len(ranges) == 0 {
		return nil, 0, nil
	}
	records, now, err := b.store.Read(ctx, ranges)
	return index(records), now, notApplied(err)
}

// recall reads the records of the jobs that are named, or of all. One that can't be read
// costs its own job only, and the log says so once.
func (b *backend) recall(ctx context.Context, names []string, each func(p *page, now int64)) (now int64, err error) {
	var left []Range
	all := under(b.space.under("job"), readJobs)
	if len(names) == 0 {
		left = append(left, all)
	}
	for _, name := range unique(names) {
		left = append(left, one(b.space.job(name)))
	}
	if c, ok := b.store.(*cells); ok && len(left) > readNamed {
		if left, now, err = c.existing(ctx, all, left); err != nil {
			return 0, notApplied(err)
		}
	}
	var broken error
	good := 0
	for len(left) > 0 {
		var f found
		n := min(len(left), readNamed)
		if f, now, err = b.read(ctx, left[:n]...); err != nil {
			return 0, err
		}
		keys := f.keys("")
		if left = left[n:]; len(keys) >= readJobs { // of all there may be more
			all.From = keys[len(keys)-1] + "-"
			left = append(left, all)
		}
		for _, key := range keys {
			p := load(f, key, "")
			if p.err != nil {
				broken = p.err
				if _, told := b.told.LoadOrStore(broken.Error(), true); !told {
					b.log.Error("a job is left out of recalls: nobody takes its runs over", "error", broken)
				}
				continue
			}
			good++
			p.CutLeases(now)
			each(p, now)
		}
	}
	if broken != nil && good == 0 {
		return 0, broken
	}
	return now, nil
}

// historyReads bounds how often a page is read, for a job that changes all the time.
const historyReads = 8

// History recalls a page of a job's attempts. It is read again if a step came between its
// records: it would show a run as closed, and not the grant that closed it.
func (b *backend) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	for reads := 1; ; reads++ {
		if answer, torn, err := b.readHistory(ctx, q); !torn || reads == historyReads {
			return answer, err
		}
	}
}

// readHistory reads the job's record first: what ends meanwhile is then there twice, and not
// missed. torn says that an attempt ended that the job has as open, or does not know yet.
func (b *backend) readHistory(ctx context.Context, q store.HistoryRequest) (answer store.HistoryAnswer, torn bool, err error) {
	from, err := rules.ParsePlace(q.Page)
	if err != nil {
		return store.HistoryAnswer{}, false, err
	}
	key := b.space.job(q.Job)
	past := lastUnder(runPrefix(key), q.Limit+1)
	if from != rules.First {
		past.To = runKey(key, from.Slot, from.Attempt)
	}
	f, now, err := b.read(ctx, one(key), past)
	p := load(f, key, q.Job)
	if err := cmp.Or(err, p.err); err != nil {
		return store.HistoryAnswer{}, false, err
	}
	answer = store.HistoryAnswer{Now: now}
	for _, k := range p.read.keys(runPrefix(key)) {
		a, err := f.attempt(k)
		if err != nil {
			return store.HistoryAnswer{}, false, err
		}
		run := p.Run(a.Slot)
		torn = torn || a.Token > p.LastToken || run != nil && run.Token == a.Token && run.Open()
		answer.Attempts = append(answer.Attempts, a.Entry)
	}
	for _, a := range p.Runs {
		if _, ended := p.read[runKey(key, a.Slot, a.Attempt)]; !ended && from.Precedes(&a.Entry) {
			answer.Attempts = append(answer.Attempts, a.Entry)
		}
	}
	slices.SortFunc(answer.Attempts, func(x, y store.Attempt) int {
		return cmp.Or(cmp.Compare(y.Slot, x.Slot), cmp.Compare(y.Attempt, x.Attempt))
	})
	backends.CutHistory(&answer, q.Limit)
	return answer, torn, nil
}
