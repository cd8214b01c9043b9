package model

import (
	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// The faults of what comes after a clock that was ahead, of pauses and runs by hand, and of
// what is told of jobs.

var controlFaults = map[Fault]fault{
	FaultAheadSilences: {
		name: "ahead-silences", breaks: "R-CLOCK-1", kinds: lease,
		doc: "after the store's clock was ahead, a job is silent until it is as late again",
		job: always(func(j *Job, _ int64) { j.job.Gaps = nil }),
	},
	FaultAheadTwoGaps: {
		name: "ahead-two-gaps", breaks: "R-CLOCK-1", kinds: lease,
		doc: "only two gaps are kept: after the store's clock was ahead, a job that rests each night and each weekend is silent",
		job: always(func(j *Job, _ int64) { j.job.Gaps = j.job.Gaps[:min(2, len(j.job.Gaps))] }),
	},
	FaultAheadForgotten: {
		name: "ahead-forgotten", breaks: "R-CLOCK-1", kinds: lease,
		doc: "after the store's clock was ahead, what was granted then is forgotten, and runs again",
		job: always(func(j *Job, now int64) {
			if latest := j.job.Latest(now); latest < j.job.Newest && len(j.job.Runs) == 0 {
				for len(j.past) > 0 && j.past[len(j.past)-1].Slot > latest {
					j.drop(j.past[len(j.past)-1].Slot)
					j.job.Ended--
				}
				j.job.Newest, j.job.Gaps = latest, nil
			}
		}),
	},
	FaultAheadAlways: {
		name: "ahead-always", breaks: "R-CLAIM-6", kinds: lease,
		doc: "a slot between two granted ones is granted, though the clock never was ahead",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			for i := range j.job.Gaps {
				if g := j.job.Gaps[i]; g.From < req.Slot && req.Slot < g.To && j.job.Run(req.Slot) == nil {
					newest := j.job.Newest
					j.job.Newest = g.From
					defer func() { j.job.Newest = max(newest, j.job.Newest) }()
				}
			}
			return j.claim(now, req)
		}),
	},

	FaultPauseIgnored: {
		name: "pause-ignored", breaks: "R-PAUSE-1", kinds: lease,
		doc: "a pause stops nothing",
		job: pausing(func(*Job, *store.ClaimRequest) bool { return false }),
	},
	FaultPauseTakeovers: {
		name: "pause-takeovers", breaks: "R-PAUSE-1", kinds: lease,
		doc: "a pause stops new runs, and crashed ones go on",
		job: pausing(func(_ *Job, req *store.ClaimRequest) bool { return req.After == 0 }),
	},
	FaultPauseStopsByHand: {
		name: "pause-stops-by-hand", breaks: "R-PAUSE-2", kinds: lease,
		doc: "a run that a person asks for waits until the pause is over",
		job: asking(func(req *store.ClaimRequest) { req.ByHand = false }),
	},
	FaultPauseStopsItsTakeover: {
		name: "pause-stops-its-takeover", breaks: "R-PAUSE-2", kinds: lease,
		doc: "a run that a person asked for crashed, and waits until the pause is over",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			if r := j.job.Run(req.Slot); r != nil && r.ByHand {
				defer set(&r.ByHand, false)()
			}
			return j.claim(now, req)
		}),
	},
	FaultPauseEndedByHand: {
		name: "pause-ended-by-hand", breaks: "R-PAUSE-2", kinds: lease,
		doc: "a run that a person asks for ends the pause",
		job: answered(func(j *Job, now int64, req *store.ClaimRequest, _ *store.ClaimAnswer, fresh bool) {
			if fresh && req.ByHand && j.job.Pause.Stands(now) {
				j.job.Pause.Until = now
			}
		}),
	},
	FaultPauseStopsRunners: {
		name: "pause-stops-runners", breaks: "R-PAUSE-3", kinds: lease,
		doc: "runs that are held are not renewed while their job is paused",
		job: unrenewed(func(j *Job, _ *rules.Attempt, now int64) bool { return j.job.Pause.Stands(now) }),
	},

	FaultJobsScheduleBefore: {
		name: "jobs-schedule-before", breaks: "R-RECALL-3", kinds: lease,
		doc: "recall of jobs tells the schedule of the grant before the last",
		job: func(do *bends) {
			do.state = func(j *Job, s *store.JobState) {
				s.Schedule = ""
				for _, a := range j.past {
					if a.Token < s.Last.Token {
						s.Schedule = a.Schedule
					}
				}
			}
		},
	},
	FaultRecallEndAsAsked: {
		name: "recall-end-as-asked", breaks: "R-RECALL-1", kinds: lease,
		doc: "recall says of a lease that was given back when it would have ended",
		job: recall(func(u *store.UnfinishedRun, a *rules.Attempt) bool { u.End = a.LeaseEnd; return true }),
	},
}

// pausing heeds a pause only for some claims.
func pausing(heeds func(*Job, *store.ClaimRequest) bool) func(*bends) {
	return claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
		if !heeds(j, &req) {
			defer set(&j.job.Pause, store.Pause{})()
		}
		return j.claim(now, req)
	})
}
