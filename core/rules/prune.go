package rules

import (
	"strconv"

	"github.com/anarchon-go/anarchon/core/store"
)

// CheckPruneTime returns a [store.InvalidError] if before is in the store's future. A job that
// returned after such a prune could be granted a slot again, or receive a lower token.
func CheckPruneTime(now, before int64) error {
	if before <= now {
		return nil
	}
	return &store.InvalidError{
		Field: "before",
		Value: strconv.FormatInt(before, 10),
		Rule:  "at most the store's time, " + strconv.FormatInt(now, 10),
	}
}

// Keep returns why a [store.PruneRequest] must not delete the job, or 0. The store itself must
// compare the job's control record.
func (j *Job) Keep(now, before int64) store.KeepReason {
	// A token is comparable with a time, because it is at least the store's time of its grant, in Unix
	// milliseconds. If a pruned job returns, its tokens restart from the clock, so they keep increasing
	// only if the last token is in the past.
	isRecent := j.Newest >= before || int64(j.LastToken) >= before
	switch {
	case len(j.Runs) > 0:
		return store.KeepUnfinished
	case j.Pause.Stands(now):
		return store.KeepPaused
	case j.Granted && isRecent:
		return store.KeepRecent
	}
	return 0
}
