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

// Unfinished returns the unfinished runs of q.Jobs, or of all jobs in the namespace if q.Jobs is
// empty.
func (b *sqliteBackend) Unfinished(ctx context.Context, q store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	var answer store.UnfinishedAnswer
	var tooLong []string // jobs with a lease whose remaining time exceeds its length
	wanted := make(map[string]bool, len(q.Jobs))
	for _, name := range q.Jobs {
		wanted[name] = true
	}

	// Each row is scanned into a job with a single run, so that package rules can evaluate it.
	var name text
	a := &rules.Attempt{}
	j := &rules.Job{Granted: true, Runs: []*rules.Attempt{a}}
	columns := slices.Concat(
		[]any{(*number)(&answer.Now), &name, (*number)(&j.Newest), (*number)(&j.LastToken)},
		gapColumns(j),
		[]any{
			(*number)(&a.Slot), (*count)(&a.Attempt), (*number)(&a.Token), (*text)(&a.Instance), word{&a.Status},
			(*number)(&a.EndedAt), (*flag)(&a.ByHand), (*number)(&a.Lease), (*number)(&a.LeaseEnd), (*count)(&a.Counted),
		},
	)

	err := b.each(ctx, "unfinished", []any{[]byte(b.namespace)}, func(rows *sql.Rows) error {
		name = ""
		if err := rows.Scan(columns...); err != nil {
			return err
		}
		isWanted := len(wanted) == 0 || wanted[string(name)]
		if name == "" || !isWanted {
			return nil
		}

		j.CutLeases(answer.Now)
		if len(j.Updated) > 0 {
			tooLong = append(tooLong, string(name))
			j.Updated = nil
		}

		run := j.Recall(a, answer.Now)
		run.Job = string(name)
		answer.Runs = append(answer.Runs, run)
		return nil
	})
	if err == nil {
		err = b.clampLeases(ctx, tooLong)
	}
	if err != nil {
		return store.UnfinishedAnswer{}, err
	}

	slices.SortFunc(answer.Runs, func(a, b store.UnfinishedRun) int {
		return cmp.Or(strings.Compare(a.Job, b.Job), cmp.Compare(a.Slot, b.Slot))
	})
	return answer, nil
}

// clampLeases stores the shortened leases that a read has computed for the jobs. After the store's
// clock steps back, the lease of a crashed instance must not last until the clock catches up. A
// backend that was opened with create=false and has never written skips this.
func (b *sqliteBackend) clampLeases(ctx context.Context, jobs []string) error {
	if len(jobs) == 0 || !b.hasWritten.Load() {
		return nil
	}

	return b.transact(ctx, func(s *step) error {
		for _, name := range jobs {
			if err := s.load(name, nil); err != nil {
				return err
			}
			s.CutLeases(s.now)
			if err := s.save(); err != nil {
				return err
			}
		}
		return nil
	})
}

// History returns a page of a job's attempts. The page token is a cursor, not an offset, so that
// added and deleted runs do not shift the pages.
func (b *sqliteBackend) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	from, err := rules.ParsePlace(q.Page)
	if err != nil {
		return store.HistoryAnswer{}, err
	}

	var answer store.HistoryAnswer
	args := []any{[]byte(b.namespace), []byte(q.Job), from.Slot, from.Attempt, q.Limit + 1}
	var a rules.Attempt
	columns := slices.Concat([]any{&answer.Now}, entryColumns(&a.Entry), []any{(*number)(&a.LeaseEnd)})
	err = b.each(ctx, "history", args, func(rows *sql.Rows) error {
		a = rules.Attempt{}
		err := rows.Scan(columns...)
		if err == nil && a.Attempt != 0 { // a row without an attempt carries only the store's time
			answer.Attempts = append(answer.Attempts, a.Record())
		}
		return err
	})
	if err != nil {
		return store.HistoryAnswer{}, err
	}

	backend.CutHistory(&answer, q.Limit)
	return answer, nil
}
