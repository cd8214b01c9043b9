package model

import (
	"cmp"
	"iter"
	"slices"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// The faults of what is kept and shown: history and recall.

var recallFaults = map[Fault]fault{
	FaultTrimUnfinished: {
		name: "trim-unfinished", breaks: "R-MEMORY-2", kinds: lease,
		doc: "unfinished runs count as history and are trimmed with it",
		job: trimming(func(j *Job) {
			for len(j.job.Runs) > 1 && len(j.job.Runs)+j.job.Ended > j.job.HistorySize {
				slot := j.job.Runs[0].Slot
				j.job.Runs = slices.Delete(j.job.Runs, 0, 1)
				j.drop(slot)
			}
			j.trim()
		}),
	},
	FaultTrimAcrossJobs: {
		name: "trim-across-jobs", breaks: "R-MEMORY-3", kinds: lease,
		doc:   "history size bounds all jobs together: a busy one trims a quiet one, and what is trimmed is forgotten",
		store: func(do *storeSteps) { do.trimmed = trimAll },
	},
	FaultTrimNever: {
		name: "trim-never", breaks: "R-HISTORY-2", kinds: lease,
		doc: "history is not trimmed",
		job: trimming(func(*Job) {}),
	},
	FaultTrimNewest: {
		name: "trim-newest", breaks: "R-HISTORY-2", kinds: lease,
		doc: "history drops the newest slots and keeps the oldest",
		job: trimming(func(j *Job) { j.trimTo(j.job.HistorySize, func(a *rules.Attempt) int64 { return -a.Slot }) }),
	},
	FaultTrimFirstEnded: {
		name: "trim-first-ended", breaks: "R-HISTORY-2", kinds: lease,
		doc: "history drops what ended first, not the oldest slot",
		job: trimming(trimFirstEnded),
	},
	FaultTrimOneMore: {
		name: "trim-one-more", breaks: "R-HISTORY-2", kinds: lease,
		doc: "history keeps one run less than asked for, but one",
		job: trimming(func(j *Job) { j.trimTo(max(1, j.job.HistorySize-1), func(a *rules.Attempt) int64 { return a.Slot }) }),
	},
	FaultHistorySizeFirst: {
		name: "history-size-first", breaks: "R-HISTORY-2", kinds: lease,
		doc: "the history size of the job's first claim holds for ever",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			if j.job.HistorySize > 0 {
				req.HistorySize = j.job.HistorySize
			}
			return j.claim(now, req)
		}),
	},
	FaultHistoryOldestFirst: {
		name: "history-oldest-first", breaks: "R-HISTORY-1", kinds: both,
		doc: "history starts with the oldest attempt",
		job: show(func(all []store.Attempt) []store.Attempt { slices.Reverse(all); return all }),
	},
	FaultHistoryRunningHidden: {
		name: "history-running-hidden", breaks: "R-HISTORY-1", kinds: both,
		doc: "history does not show what is still running",
		job: show(func(all []store.Attempt) []store.Attempt {
			return slices.DeleteFunc(all, func(a store.Attempt) bool { return a.Status == store.StatusRunning })
		}),
	},
	FaultHistoryLastOnly: {
		name: "history-last-only", breaks: "R-HISTORY-1", kinds: lease,
		doc: "history shows only the last attempt of a run",
		job: show(func(all []store.Attempt) []store.Attempt {
			return slices.CompactFunc(all, func(a, b store.Attempt) bool { return a.Slot == b.Slot })
		}),
	},
	FaultHistorySeconds: {
		name: "history-seconds", breaks: "R-HISTORY-1", kinds: both,
		doc: "history shows times cut to the second",
		job: show(func(all []store.Attempt) []store.Attempt {
			for i := range all {
				all[i].StartedAt -= all[i].StartedAt % 1000
				all[i].EndedAt -= all[i].EndedAt % 1000
			}
			return all
		}),
	},
	FaultHistoryPageGap: {
		name: "history-page-gap", breaks: "R-HISTORY-1", kinds: lease,
		doc: "where a page of history ends inside a run, the rest of the run is left out",
		job: func(do *bends) {
			do.precedes = func(p rules.Place, a store.Attempt) bool { return p == rules.First || a.Slot < p.Slot }
		},
	},
	FaultHistoryPageAny: {
		name: "history-page-any", breaks: "R-ERROR-1", kinds: both,
		doc: "a page string that nobody gave out shows the first page",
		job: func(do *bends) {
			do.parsePage = func(s string) (rules.Place, error) {
				if p, err := rules.ParsePlace(s); err == nil {
					return p, nil
				}
				return rules.First, nil
			}
		},
	},

	FaultRecallReleasedHidden: {
		name: "recall-released-hidden", breaks: "R-RECALL-1", kinds: lease,
		doc: "recall misses handed-over runs: nobody sees the hand-over",
		job: recall(func(_ *store.UnfinishedRun, a *rules.Attempt) bool { return a.Open() }),
	},
	FaultRecallOverHidden: {
		name: "recall-over-hidden", breaks: "R-RECALL-1", kinds: lease,
		doc: "recall misses runs whose lease is over: nobody takes them over",
		job: recall(func(u *store.UnfinishedRun, a *rules.Attempt) bool { return !a.Open() || u.Left > 0 }),
	},
	FaultRecallNumberCounts: {
		name: "recall-number-counts", breaks: "R-RECALL-1", kinds: lease,
		doc: "recall gives the attempt's number for the attempts that count",
		job: recall(func(u *store.UnfinishedRun, a *rules.Attempt) bool { u.Counted = a.Attempt; return true }),
	},
	FaultRecallWholeLease: {
		name: "recall-whole-lease", breaks: "R-RECALL-1", kinds: lease,
		doc: "recall gives the length of a lease for what is left of it",
		job: recall(func(u *store.UnfinishedRun, a *rules.Attempt) bool {
			if u.Left > 0 {
				u.Left = rules.Span(a.Lease)
			}
			return true
		}),
	},
	FaultRecallNewestOwn: {
		name: "recall-newest-own", breaks: "R-RECALL-1", kinds: lease,
		doc: "recall gives the run's own slot for the job's newest granted one",
		job: recall(func(u *store.UnfinishedRun, a *rules.Attempt) bool { u.Newest = a.Slot; return true }),
	},
	FaultRecallNamedOnly: {
		name: "recall-named-only", breaks: "R-RECALL-2", kinds: lease,
		doc:   "recall without names gives nothing: the runs of a renamed job are never seen",
		store: func(do *storeSteps) { do.seesAll = func(string, jobKey) bool { return false } },
	},
	FaultRecallNamespaces: {
		name: "recall-namespaces", breaks: "R-NAME-2", kinds: lease,
		doc:   "recall without names shows the jobs of other namespaces too",
		store: func(do *storeSteps) { do.seesAll = func(string, jobKey) bool { return true } },
	},
}

// trimTo drops other runs than the rules say: while there are more than size, the one of the
// least rank.
func (j *Job) trimTo(size int, rank func(*rules.Attempt) int64) {
	ended := j.endedRuns()
	slices.SortStableFunc(ended, func(a, b *rules.Attempt) int { return cmp.Compare(rank(a), rank(b)) })
	j.job.Ended = min(len(ended), size)
	for _, a := range ended[:len(ended)-j.job.Ended] {
		j.drop(a.Slot)
	}
}

func trimming(trim func(*Job)) func(*bends) { return func(do *bends) { do.trim = trim } }

// trimFirstEnded drops what ended first, not the oldest slot.
func trimFirstEnded(j *Job) {
	j.trimTo(j.job.HistorySize, func(a *rules.Attempt) int64 { return a.EndedAt })
}

// show bends what history shows.
func show(bend func(newestFirst []store.Attempt) []store.Attempt) func(*bends) {
	return func(do *bends) {
		do.shown = func(all iter.Seq[store.Attempt]) iter.Seq[store.Attempt] {
			return slices.Values(bend(slices.Collect(all)))
		}
	}
}

// recall bends what is told of an unfinished run.
func recall(bend func(*store.UnfinishedRun, *rules.Attempt) bool) func(*bends) {
	return func(do *bends) { do.recall = bend }
}
