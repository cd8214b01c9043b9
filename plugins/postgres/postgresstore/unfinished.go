package postgresstore

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// An instance polls for the unfinished runs of all its jobs, and usually has far more names to send
// than its namespace has runs. A poll therefore reads the namespace's runs, and selects the named
// ones here. Only two cases need the SQL function, which receives the names:
//
//   - The server's clock went back, so leases must be clamped.
//   - The namespace is busy: other jobs have so many runs that the names are cheaper.
const (
	// spareRuns is how many more runs than names make a namespace busy.
	spareRuns = 64

	// busyPolls is how many polls send their names after one has found the namespace busy. Otherwise
	// each of them would take two round trips.
	busyPolls = 20

	// maxTokenLead is how many milliseconds a token can be ahead before the clock counts as set back.
	// It must not exceed the bound in unfinished.sql.
	maxTokenLead = 60_000
)

// Unfinished returns the unfinished runs of the named jobs, or of all jobs in the namespace if q
// names none.
func (b *postgresBackend) Unfinished(ctx context.Context, q store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	answer, ok, err := b.readUnfinished(ctx, q.Jobs)
	if err == nil && !ok {
		answer, err = b.callUnfinished(ctx, q.Jobs)
	}
	if err != nil {
		return store.UnfinishedAnswer{}, err
	}

	slices.SortFunc(answer.Runs, func(a, b store.UnfinishedRun) int {
		return cmp.Or(strings.Compare(a.Job, b.Job), cmp.Compare(a.Slot, b.Slot))
	})
	return answer, nil
}

// readUnfinished reads the runs without sending the names. If ok is false, the function must be called.
//
// The statement has the plan that unfinished.sql explains. Its LIMIT is outside the WITH query, because
// the planner would otherwise scan the table in the hope of an early end.
func (b *postgresBackend) readUnfinished(ctx context.Context, jobs []string) (answer store.UnfinishedAnswer, ok bool, err error) {
	limit := int64(math.MaxInt64)
	if len(jobs) > 0 {
		if b.busyPollsLeft.Add(-1) >= 0 {
			return answer, false, nil
		}
		limit = int64(len(jobs) + spareRuns)
	}
	call := func(s *schema) (string, []any) { return s.sql.unfinishedRuns, []any{b.namespace(), limit} }

	var run store.UnfinishedRun
	var lastToken, lease, endedAt int64
	scanRow := rowScanner(
		&answer.Now, (*bytea)(&run.Job), &run.Slot, &run.Attempt, &run.Open, (*bytea)(&run.Holder), (*int64)(&run.Token),
		&run.Counted, &run.Newest, &run.ByHand, &lastToken, &lease, &run.End, &endedAt)

	var count int64
	var clockWentBack bool
	var wanted map[string]bool // built at the first run, because an idle namespace has none
	err = b.query(ctx, b.polls, call, func(rows pgx.Rows) error {
		run = store.UnfinishedRun{}
		if err := scanRow(rows); err != nil || run.Job == "" { // the row has only the store's time
			return err
		}

		count++
		if wanted == nil {
			wanted = make(map[string]bool, len(jobs))
			for _, job := range jobs {
				wanted[job] = true
			}
		}
		if len(jobs) > 0 && !wanted[run.Job] {
			return nil
		}

		if run.Open {
			run.Left = rules.Span(max(0, run.End-answer.Now))
		} else {
			run.End = min(run.End, endedAt)
		}
		answer.Runs = append(answer.Runs, run)

		leaseIsTooLong := run.Open && run.End > answer.Now+lease
		clockWentBack = clockWentBack || leaseIsTooLong || lastToken > answer.Now+maxTokenLead
		return nil
	})

	isBusy := count == limit
	if isBusy {
		b.busyPollsLeft.Store(busyPolls)
	}
	return answer, !isBusy && !clockWentBack, err
}

// callUnfinished calls the SQL function, which handles every case.
func (b *postgresBackend) callUnfinished(ctx context.Context, jobs []string) (store.UnfinishedAnswer, error) {
	var answer store.UnfinishedAnswer
	call := func(s *schema) (string, []any) { return s.sql.unfinished, []any{b.namespace(), jobNames(jobs)} }
	var run store.UnfinishedRun
	var left int64
	scanRow := rowScanner(
		(*bytea)(&run.Job), &run.Slot, &run.Attempt, &run.Open, (*bytea)(&run.Holder), (*int64)(&run.Token),
		&left, &run.Counted, &run.Newest, &answer.Now, &run.End, &run.ByHand)

	err := b.query(ctx, b.polls, call, func(rows pgx.Rows) error {
		run = store.UnfinishedRun{}
		left = 0
		err := scanRow(rows)
		if run.Job != "" { // otherwise the row has only the store's time
			run.Left = rules.Span(left)
			answer.Runs = append(answer.Runs, run)
		}
		return err
	})
	return answer, err
}
