package backend

import (
	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/listing"
)

// CutHistory truncates a page of history to limit attempts and, if there were more, sets a.Next. To
// fill a, read limit+1 attempts, newest first, starting after the position that [rules.ParsePlace]
// returns for the request's Page.
func CutHistory(a *store.HistoryAnswer, limit int) {
	if len(a.Attempts) > limit {
		a.Attempts = a.Attempts[:limit]
		a.Next = rules.PlaceOf(&a.Attempts[limit-1]).String()
	}
}

// CutJobs truncates a page of jobs, sorted by name, to limit jobs and, if there were more, sets
// a.Next. To fill a, read limit+1 jobs.
func CutJobs(a *store.JobsAnswer, limit int) {
	if len(a.Jobs) > limit {
		a.Jobs = a.Jobs[:limit]
		a.Next = a.Jobs[limit-1].Job
	}
}

// NamesAfter returns up to limit names that sort after name in the sorted slice all. next is the
// value for Next in a [store.JobsAnswer], and is empty on the last page.
func NamesAfter(all []string, name string, limit int) (names []string, next string) {
	return listing.NamesAfter(all, name, limit)
}
