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

// Unfinished recalls the unfinished runs of the jobs, or, without names, of all
// jobs of the namespace. It first asks which jobs have such runs: they are few,
// however many jobs there are.
func (b *Backend) Unfinished(ctx context.Context, q store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	if b.strategy.unfinished == nil {
		return store.UnfinishedAnswer{}, store.ErrUnsupported
	}
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	open := map[string]bool{}
	now, err := b.ask(ctx, b.pools.claims, run(b.scripts.open, []string{b.keys.open()}), func(d *decoder) { open[d.name()] = true })
	if err != nil {
		return store.UnfinishedAnswer{}, err
	}
	jobs := slices.Collect(maps.Keys(open))
	if len(q.Jobs) > 0 {
		jobs = slices.DeleteFunc(slices.Clone(q.Jobs), func(job string) bool { return !open[job] })
	}
	slices.Sort(jobs)
	answer := store.UnfinishedAnswer{Now: now}
	step := func(c *call, job *string) { b.strategy.step(c, *job) }
	for part := range slices.Chunk(slices.Compact(jobs), openJobs) {
		for _, r := range batch(ctx, b, b.pools.claims, b.strategy.unfinished, part, nil, step, unfinishedRuns) {
			if r.Err != nil {
				return store.UnfinishedAnswer{}, r.Err
			}
			answer.Runs, answer.Now = append(answer.Runs, r.Answer.Runs...), max(answer.Now, r.Answer.Now)
		}
	}
	return answer, nil
}

// openJobs bounds the jobs of one pipeline: in a burst each pipeline waits behind the claims.
const openJobs = 4096

// unfinishedRuns reads the answer of lua/lease_unfinished.lua.
func unfinishedRuns(job *string, s *script, words []string) (store.UnfinishedAnswer, error) {
	d := decoder{words: words}
	now, newest := d.number(), d.number()
	var runs []store.UnfinishedRun
	for d.more() {
		a := rules.Attempt{Entry: store.Attempt{Slot: d.number(), Attempt: d.count(), Token: store.Token(d.number())}}
		open := d.text() == "1"
		a.LeaseEnd, a.Counted = d.number(), d.count()
		line := decoder{words: strings.Split(d.text(), " ")}
		if line.execution(&a.Entry); line.err != nil || open != a.Open() {
			d.fault("a run can't be read")
		}
		runs = append(runs, store.UnfinishedRun{
			Job: *job, Slot: a.Slot, Attempt: a.Attempt, Token: a.Token, Open: open,
			Holder: a.Instance, Left: a.Left(now), Counted: a.Counted, Newest: newest, End: a.End(), ByHand: a.ByHand,
		})
	}
	slices.SortFunc(runs, func(a, b store.UnfinishedRun) int {
		return cmp.Compare(a.Slot, b.Slot)
	})
	if d.err != nil {
		return store.UnfinishedAnswer{}, strange(s, words)
	}
	return store.UnfinishedAnswer{Runs: runs, Now: now}, nil
}
