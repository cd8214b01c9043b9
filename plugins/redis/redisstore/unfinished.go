package redisstore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// Unfinished returns the unfinished runs of q.Jobs, or of all jobs in the namespace if q.Jobs is
// empty. It first reads the index of jobs with unfinished runs, which is small even when there are
// many jobs. The option callTimeout applies to each round trip, because the number of round trips
// grows with the number of runs.
func (b *redisBackend) Unfinished(ctx context.Context, q store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	if b.strategy.unfinished == nil {
		return store.UnfinishedAnswer{}, store.ErrUnsupported
	}

	check, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	if err := b.ensureNamespace(check, b.pools.polls, maxNamespaceAge); err != nil {
		return store.UnfinishedAnswer{}, err
	}

	open := map[string]bool{}
	readIndex := scriptCall(b.scripts.open, []string{b.keys.open()})
	now, err := b.query(ctx, b.pools.polls, readIndex, func(d *decoder) { open[d.name()] = true })
	if err != nil {
		return store.UnfinishedAnswer{}, err
	}

	jobs := slices.Collect(maps.Keys(open))
	if len(q.Jobs) > 0 {
		jobs = slices.DeleteFunc(slices.Clone(q.Jobs), func(job string) bool { return !open[job] })
	}
	slices.Sort(jobs)

	answer := store.UnfinishedAnswer{Now: now}
	step := func(c *call, job *string) { b.strategy.addItem(c, *job) }
	for part := range slices.Chunk(slices.Compact(jobs), unfinishedJobsPerPipeline) {
		for _, r := range runBatch(ctx, b, b.pools.polls, b.strategy.unfinished, part, nil, step, parseUnfinishedRuns) {
			if r.Err != nil {
				return store.UnfinishedAnswer{}, r.Err
			}
			answer.Runs = append(answer.Runs, r.Answer.Runs...)
			answer.Now = max(answer.Now, r.Answer.Now)
		}
	}
	return answer, nil
}

// unfinishedJobsPerPipeline is the maximum number of jobs in one pipeline. It is large because
// during a burst each pipeline has to wait behind claims.
const unfinishedJobsPerPipeline = 4096

// parseUnfinishedRuns decodes the reply of lua/lease_unfinished.lua.
func parseUnfinishedRuns(job *string, s *script, words []string) (store.UnfinishedAnswer, error) {
	d := decoder{words: words}
	now := d.number()
	newest := d.number()

	var runs []store.UnfinishedRun
	for d.more() {
		var a rules.Attempt
		a.Slot = d.number()
		a.Attempt = d.count()
		a.Token = store.Token(d.number())
		open := d.text() == "1"
		a.LeaseEnd = d.number()
		a.Counted = d.count()

		line := decoder{words: strings.Split(d.text(), " ")}
		line.execution(&a.Entry)
		if line.err != nil || open != a.Open() {
			d.fail("malformed run record")
		}

		runs = append(runs, store.UnfinishedRun{
			Job:     *job,
			Slot:    a.Slot,
			Attempt: a.Attempt,
			Token:   a.Token,
			Open:    open,
			Holder:  a.Instance,
			Left:    a.Left(now),
			Counted: a.Counted,
			Newest:  newest,
			End:     a.End(),
			ByHand:  a.ByHand,
		})
	}

	slices.SortFunc(runs, func(a, b store.UnfinishedRun) int {
		return cmp.Compare(a.Slot, b.Slot)
	})
	if d.err != nil {
		return store.UnfinishedAnswer{}, unexpectedReply(s, words)
	}
	return store.UnfinishedAnswer{Runs: runs, Now: now}, nil
}
