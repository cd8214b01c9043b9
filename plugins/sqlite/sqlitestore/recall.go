package sqlitestore

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// Unfinished recalls the unfinished runs of the jobs, or, without names, of all
// jobs of the namespace.
func (b *Backend) Unfinished(ctx context.Context, q store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	var answer store.UnfinishedAnswer
	var tooLong []string // jobs with a lease that has more left than its length
	wanted := make(map[string]bool, len(q.Jobs))
	for _, name := range q.Jobs {
		wanted[name] = true
	}
	var name text
	a := &rules.Attempt{}
	j := &rules.Job{Granted: true, Runs: []*rules.Attempt{a}}
	columns := slices.Concat([]any{(*number)(&answer.Now), &name, (*number)(&j.Newest), (*number)(&j.LastToken)}, gapColumns(j), []any{
		(*number)(&a.Slot), (*count)(&a.Attempt), (*number)(&a.Token), (*text)(&a.Instance), word{&a.Status},
		(*number)(&a.EndedAt), (*flag)(&a.ByHand), (*number)(&a.Lease), (*number)(&a.LeaseEnd), (*count)(&a.Counted),
	})
	err := b.read.each(ctx, "unfinished", []any{[]byte(b.namespace)}, func(rows *sql.Rows) error {
		name = ""
		if err := rows.Scan(columns...); err != nil || name == "" || len(wanted) > 0 && !wanted[string(name)] {
			return err
		}
		if j.CutLeases(answer.Now); len(j.Updated) > 0 {
			tooLong, j.Updated = append(tooLong, string(name)), nil
		}
		run := j.Recall(a, answer.Now)
		run.Job = string(name)
		answer.Runs = append(answer.Runs, run)
		return nil
	})
	if err == nil {
		err = b.cutLeases(ctx, tooLong)
	}
	if err != nil {
		return store.UnfinishedAnswer{}, err
	}
	slices.SortFunc(answer.Runs, func(a, b store.UnfinishedRun) int {
		return cmp.Or(strings.Compare(a.Job, b.Job), cmp.Compare(a.Slot, b.Slot))
	})
	return answer, nil
}

// cutLeases writes down what a recall saw cut, as every call does: the store's clock went
// back, and a lease must not protect a dead runner until it has caught up. Who only looks
// leaves that to others.
func (b *Backend) cutLeases(ctx context.Context, jobs []string) error {
	if len(jobs) == 0 || !b.write.used.Load() {
		return nil
	}
	return b.write.transact(ctx, func(p *step) error {
		for _, name := range jobs {
			if err := p.load(name, nil); err != nil {
				return err
			}
			p.CutLeases(p.now)
			if err := p.save(); err != nil {
				return err
			}
		}
		return nil
	})
}

// History recalls a page of a job's attempts. A page begins after a place, not
// after a count, so that runs which come and go don't shift it.
func (b *Backend) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	from, err := rules.ParsePlace(q.Page)
	if err != nil {
		return store.HistoryAnswer{}, err
	}
	var answer store.HistoryAnswer
	args := []any{[]byte(b.namespace), []byte(q.Job), from.Slot, from.Attempt, q.Limit + 1}
	var a store.Attempt
	columns := append([]any{&answer.Now}, entryColumns(&a)...)
	err = b.read.each(ctx, "history", args, func(rows *sql.Rows) error {
		a = store.Attempt{}
		err := rows.Scan(columns...)
		if err == nil && a.Attempt != 0 { // else the row has the store's now only
			answer.Attempts = append(answer.Attempts, a)
		}
		return err
	})
	if err != nil {
		return store.HistoryAnswer{}, err
	}
	backend.CutHistory(&answer, q.Limit)
	return answer, nil
}
