package redisstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// historyRuns bounds the runs that one step reads: a page of thousands would
// hold the server up. A page may be shorter than asked for; the next one
// follows.
const historyRuns = 500

// History recalls a page of a job's attempts. A page begins after a place, not
// after a count, so that runs which come and go don't shift it.
func (b *Backend) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	after, err := rules.ParsePlace(q.Page)
	if err != nil {
		return store.HistoryAnswer{}, err
	}
	from := "+inf"
	if q.Page != "" {
		from = strconv.FormatInt(after.Slot, 10)
	}
	// One more than fits tells that there are more; and of the first run maybe
	// nothing is left, because the page before showed it.
	limit := min(q.Limit, historyRuns)
	var answer store.HistoryAnswer
	var damage error
	answer.Now, err = b.ask(ctx, b.pools.claims, b.strategy.call(b.strategy.history, q.Job, from, limit+2), func(d *decoder) {
		attempts, err := parseAttempts(d.number(), d.text())
		answer.Attempts, damage = append(answer.Attempts, attempts...), cmp.Or(damage, err)
	})
	if damage != nil {
		err = damaged(q.Job, damage)
	}
	if err != nil {
		return store.HistoryAnswer{}, err
	}
	answer.Attempts = slices.DeleteFunc(answer.Attempts, func(a store.Attempt) bool { return !after.Precedes(&a) })
	slices.SortFunc(answer.Attempts, func(a, b store.Attempt) int {
		return cmp.Or(cmp.Compare(b.Slot, a.Slot), cmp.Compare(b.Attempt, a.Attempt))
	})
	backend.CutHistory(&answer, limit)
	return answer, nil
}

// damaged is the error of a read that found a record it can't read. Reading
// changes nothing.
func damaged(job string, err error) error {
	return errs.NotApplied("read job "+strconv.Quote(job), fmt.Errorf("%w; it was changed by hand or by another program: restore a backup", err))
}
