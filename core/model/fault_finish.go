package model

import (
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

var finishFaults = map[Fault]fault{
	FaultFinishStale: {
		name: "finish-stale", breaks: "R-FINISH-3", kinds: lease,
		doc: "the finish of a runner that was taken over ends the run of its successor",
		job: finishing(func(j *Job, now int64, req store.FinishRequest, a *rules.Attempt, _ bool) bool {
			if r := j.job.Run(req.Slot); a != nil && r != nil && r.Open() {
				req.Token = r.Token
			}
			return j.finish(now, req).Recorded
		}),
	},
	FaultFinishAfterClose: {
		name: "finish-after-close", breaks: "R-FINISH-3", kinds: lease,
		doc: "a run that was closed as interrupted takes the outcome that its runner sends afterwards",
		job: finishing(func(j *Job, now int64, req store.FinishRequest, a *rules.Attempt, open bool) bool {
			closed := a != nil && a.Status == store.StatusInterrupted && !a.HandedOver
			return closed && j.overwrite(a, req.Outcome) || j.finish(now, req).Recorded
		}),
	},
	FaultFinishTwice: {
		name: "finish-twice", breaks: "R-FINISH-2", kinds: both,
		doc: "a second finish with another outcome replaces the first",
		job: finishing(func(j *Job, now int64, req store.FinishRequest, a *rules.Attempt, open bool) bool {
			finished := a != nil && !open && a.Status != store.StatusInterrupted
			return finished && j.overwrite(a, req.Outcome) || j.finish(now, req).Recorded
		}),
		taken: func(do *takenSteps) {
			do.endedAs = func(r *takenRun, o store.Outcome) bool { r.Status = o.Status(); return true }
		},
	},
	FaultFinishRepeatLost: {
		name: "finish-repeat-lost", breaks: "R-FINISH-2", kinds: both,
		doc: "a repeated finish is answered lost: a runner whose answer was lost thinks that its work was",
		job: finishing(func(j *Job, now int64, req store.FinishRequest, _ *rules.Attempt, open bool) bool {
			return open && j.finish(now, req).Recorded
		}),
		taken: func(do *takenSteps) { do.endedAs = func(*takenRun, store.Outcome) bool { return false } },
	},
	FaultFinishLastOnly: {
		name: "finish-last-only", breaks: "R-FINISH-2", kinds: lease,
		doc: "a repeated hand-over is answered lost once the run was taken over",
		job: finishing(func(j *Job, now int64, req store.FinishRequest, a *rules.Attempt, _ bool) bool {
			return a != nil && (a.Unfinished || a == j.ended(req.Slot)) && j.finish(now, req).Recorded
		}),
	},
	FaultFinishNotWhenOver: {
		name: "finish-not-when-over", breaks: "R-FINISH-1", kinds: lease,
		doc: "a finish after the lease ran out is refused, though nobody took the run over",
		job: finishing(func(j *Job, now int64, req store.FinishRequest, a *rules.Attempt, open bool) bool {
			return !(open && !a.Live(now)) && j.finish(now, req).Recorded
		}),
	},
	FaultFinishForgotten: {
		name: "finish-forgotten", breaks: "R-FINISH-1", kinds: both,
		doc: "a finish is answered recorded and is not written",
		job: finishing(func(j *Job, now int64, req store.FinishRequest, _ *rules.Attempt, _ bool) bool {
			return j.Clone().finish(now, req).Recorded
		}),
		taken: func(do *takenSteps) { do.record = func(*takenRun, store.Outcome, int64, string) {} },
	},
	FaultReleaseEndsRun: {
		name: "release-ends-run", breaks: "R-FINISH-4", kinds: lease,
		doc: "a hand-over ends the run: nobody takes it over",
		job: releasing(func(j *Job, a *rules.Attempt) { j.endAs(a, store.StatusInterrupted) }),
	},
	FaultReleaseKeepsLease: {
		name: "release-keeps-lease", breaks: "R-FINISH-4", kinds: lease,
		doc: "a handed-over run stays protected until its lease would have ended",
		job: held(func(r *rules.Attempt, now int64) bool { return now < r.LeaseEnd }),
	},
	FaultReleaseNotMarked: {
		name: "release-not-marked", breaks: "R-FINISH-4", kinds: lease,
		doc: "history does not tell a handed-over attempt from a crashed one",
		job: releasing(func(_ *Job, a *rules.Attempt) { a.HandedOver = false }),
	},
	FaultErrorLost: {
		name: "error-lost", breaks: "R-FINISH-1", kinds: both,
		doc:   "the error text is not kept",
		job:   errorText(func(string) string { return "" }),
		taken: takenText(func(string) string { return "" }),
	},
	FaultErrorUncut: {
		name: "error-uncut", breaks: "R-FINISH-6", kinds: both,
		doc:   "an error text is kept whatever its length",
		job:   errorText(uncut),
		taken: takenText(uncut),
	},
	FaultErrorBytes: {
		name: "error-bytes", breaks: "R-FINISH-6", kinds: both,
		doc:   "an error text is cut at 2000 bytes, in the middle of a character if need be",
		job:   errorText(cutAtByte),
		taken: takenText(cutAtByte),
	},
}

func uncut(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

func cutAtByte(s string) string { return s[:min(len(s), store.MaxErrorLength)] }

// releasing does something more to an attempt that was handed over.
func releasing(more func(j *Job, a *rules.Attempt)) func(*bends) {
	return finishing(func(j *Job, now int64, req store.FinishRequest, a *rules.Attempt, open bool) bool {
		recorded := j.finish(now, req).Recorded
		if recorded && open && req.Outcome == store.OutcomeReleased {
			more(j, a)
		}
		return recorded
	})
}

// errorText keeps another text than was sent.
func errorText(bend func(string) string) func(*bends) {
	return finishing(func(j *Job, now int64, req store.FinishRequest, a *rules.Attempt, open bool) bool {
		recorded := j.finish(now, req).Recorded
		if open {
			a.Error = bend(req.Error)
		}
		return recorded
	})
}

func takenText(bend func(string) string) func(*takenSteps) {
	return func(do *takenSteps) { do.cutError = bend }
}

// overwrite gives a run that ended another outcome; false: this is not its last attempt,
// or no outcome that ends a run.
func (j *Job) overwrite(a *rules.Attempt, o store.Outcome) bool {
	if a != j.ended(a.Slot) || o == store.OutcomeReleased {
		return false
	}
	c := *a // what ended is shared with clones
	c.Status = o.Status()
	j.past = slices.Clone(j.past)
	j.past[slices.Index(j.past, a)] = &c
	return true
}
