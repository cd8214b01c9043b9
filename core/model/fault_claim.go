package model

import (
	"cmp"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// The faults of claims up to rule 6: identity (rule 1), memory (rules 2 to 4),
// lateness (rule 5), overlap (rule 6).

var claimFaults = map[Fault]fault{
	FaultClaimNotAtomic: {
		name: "claim-not-atomic", breaks: "R-CLAIM-1", kinds: both,
		doc:   "a claim reads, thinks for a millisecond, and writes over what others wrote meanwhile",
		store: func(do *storeSteps) { do.claim = readThenWrite },
	},
	FaultRepeatRefused: {
		name: "repeat-refused", breaks: "R-CLAIM-2", kinds: lease,
		doc: "the winner who asks again is told that the run is held",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			if j.repeated(&req) != nil {
				req.ID[7] ^= 0xff
			}
			return j.claim(now, req)
		}),
	},
	FaultRepeatNewToken: {
		name: "repeat-new-token", breaks: "R-CLAIM-2", kinds: lease,
		doc: "the winner who asks again gets the attempt with a new token",
		job: repeating(func(j *Job, r *rules.Attempt, now int64, _ *store.ClaimRequest, a *store.ClaimAnswer) {
			r.Token = max(j.job.LastToken+1, store.Token(now))
			j.job.LastToken, a.Token = r.Token, r.Token
		}),
	},
	FaultRepeatRenews: {
		name: "repeat-renews", breaks: "R-CLAIM-2", kinds: lease,
		doc: "asking again renews the lease",
		job: repeating(func(_ *Job, r *rules.Attempt, now int64, req *store.ClaimRequest, a *store.ClaimAnswer) {
			renew(r, now, rules.MS(req.Lease))
			a.Left = r.Left(now)
		}),
	},
	FaultRepeatFullLease: {
		name: "repeat-full-lease", breaks: "R-CLAIM-2", kinds: lease,
		doc: "asking again is answered with the whole lease, not with what is left",
		job: repeating(func(_ *Job, _ *rules.Attempt, _ int64, req *store.ClaimRequest, a *store.ClaimAnswer) {
			a.Left = req.Lease
		}),
	},
	FaultRepeatWhenOver: {
		name: "repeat-when-over", breaks: "R-CLAIM-2", kinds: lease,
		doc: "asking again is answered won also when the attempt was finished, handed over or closed",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			r := cmp.Or(j.job.Run(req.Slot), j.ended(req.Slot))
			if r == nil || r.Claim != req.ID || r.Instance != req.Instance {
				return j.claim(now, req)
			}
			return j.saying(now, store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: r.Attempt, Token: r.Token, Left: r.Left(now)}), nil
		}),
	},
	FaultRepeatByInstance: {
		name: "repeat-by-instance", breaks: "R-CLAIM-5", kinds: lease,
		doc: "a claim counts as repeated if the holder's instance asks, whatever the claim id",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			if r := j.job.Run(req.Slot); r != nil && r.Open() && r.Instance == req.Instance {
				req.ID = r.Claim
			}
			return j.claim(now, req)
		}),
	},
	FaultIDAnyInstance: {
		name: "id-any-instance", breaks: "R-CLAIM-3", kinds: lease,
		doc: "a claim id works for another instance too: it gets the winner's grant",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			if r := j.job.Run(req.Slot); r != nil && r.Claim == req.ID {
				req.Instance = r.Instance
			}
			return j.claim(now, req)
		}),
	},
	FaultIDAnySlot: {
		name: "id-any-slot", breaks: "R-CLAIM-3", kinds: lease,
		doc: "a claim id that won one slot is taken for another slot of the job",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			if j.job.Run(req.Slot) != nil {
				return j.claim(now, req)
			}
			id := req.ID
			req.ID[7] ^= 0xff
			a, err := j.claim(now, req)
			if a.Verdict == store.VerdictWon {
				j.job.Run(req.Slot).Claim = id
			}
			return a, err
		}),
	},
	FaultIDAnyJob: {
		name: "id-any-job", breaks: "R-CLAIM-3", kinds: lease,
		doc:   "a claim id that won a run of one job is taken for another job",
		store: func(do *storeSteps) { do.checkID = func(*Store, jobKey, store.ClaimID) error { return nil } },
	},

	FaultFailedAgain: {
		name: "failed-again", breaks: "R-FINISH-5", kinds: lease,
		doc: "a failed run is tried again",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			if r := j.ended(req.Slot); r != nil && r.Status == store.StatusFailed {
				j.reopen(r, store.StatusFailed)
			}
			return j.claim(now, req)
		}),
	},
	FaultFinishedStatus: {
		name: "finished-status", breaks: "R-CLAIM-4", kinds: lease,
		doc: "a claim of any run that ended is told that it succeeded",
		job: answered(func(_ *Job, _ int64, _ *store.ClaimRequest, a *store.ClaimAnswer, _ bool) {
			if a.Verdict == store.VerdictFinished {
				a.Status = store.StatusSuccess
			}
		}),
	},
	FaultMemoryIsHistory: {
		name: "memory-is-history", breaks: "R-CLAIM-4", kinds: lease,
		doc: "a run is known to be over only while history holds it, which drops first what ended first",
		job: func(do *bends) {
			do.trim = trimFirstEnded
			do.claim = func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
				if j.job.Run(req.Slot) != nil || j.ended(req.Slot) != nil {
					return j.claim(now, req)
				}
				return j.forgetting(now, req, func(newest int64) bool { return req.Slot == newest })
			}
		},
	},
	FaultMemoryExpires: {
		name: "memory-expires", breaks: "R-MEMORY-1", kinds: lease,
		doc: "a job without unfinished runs is forgotten a minute after its last grant",
		job: always(func(j *Job, now int64) {
			if n := len(j.past); n > 0 && len(j.job.Runs) == 0 && now-j.past[n-1].StartedAt >= rules.MS(time.Minute) {
				*j = Job{fault: j.fault}
			}
		}),
	},
	FaultSupersededNever: {
		name: "superseded-never", breaks: "R-CLAIM-6", kinds: lease,
		doc: "a slot is granted after a newer one",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			return j.forgetting(now, req, func(newest int64) bool { return req.Slot < newest })
		}),
	},
	FaultSupersededStaysOpen: {
		name: "superseded-stays-open", breaks: "R-CLAIM-6", kinds: lease,
		doc: "a superseded run is not closed and reads running for ever",
		job: undone(store.VerdictSuperseded),
	},
	FaultSupersededFirst: {
		name: "superseded-first", breaks: "R-CLAIM-5", kinds: lease,
		doc: "a newer slot counts before a live lease: asking for an old run closes it under its runner",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			if r := j.job.Run(req.Slot); r != nil && req.Slot < j.job.Newest && j.repeated(&req) == nil {
				r.LeaseEnd = min(r.LeaseEnd, now)
			}
			return j.claim(now, req)
		}),
	},

	FaultLateNever: {
		name: "late-never", breaks: "R-LATE-1", kinds: both,
		doc: "no claim is too late",
		job: asking(func(req *store.ClaimRequest) { req.MaxLate = never }),
	},
	FaultLateNoTolerance: {
		name: "late-no-tolerance", breaks: "R-LATE-1", kinds: both,
		doc: "late is judged without the 10 s of tolerance",
		job: asking(func(req *store.ClaimRequest) { req.MaxLate -= store.LateTolerance }),
	},
	FaultLateTakeover: {
		name: "late-takeover", breaks: "R-LATE-3", kinds: lease,
		doc: "a takeover is refused as late",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			if r := j.job.Run(req.Slot); r != nil && !r.Live(now) && j.repeated(&req) == nil && req.Slot == j.job.Newest {
				if a, _ := rules.Lateness(now, &req); a.Verdict == store.VerdictLate {
					return j.saying(now, a), nil
				}
			}
			return j.claim(now, req)
		}),
	},
	FaultEarlyNever: {
		name: "early-never", breaks: "R-LATE-2", kinds: both,
		doc: "no claim is too early",
		job: asking(func(req *store.ClaimRequest) { req.MaxEarly = never }),
	},
	FaultEarlyAsLate: {
		name: "early-as-late", breaks: "R-LATE-2", kinds: both,
		doc: "a claim may be as early as it may be late",
		job: asking(func(req *store.ClaimRequest) { req.MaxEarly = req.MaxLate + store.LateTolerance }),
	},

	FaultOverlapNotAtomic: {
		name: "overlap-not-atomic", breaks: "R-OVERLAP-1", kinds: lease,
		doc:   "whether another run is in the way is looked up a millisecond before the claim is decided",
		store: func(do *storeSteps) { do.claim = overlapFirst },
	},
	FaultOverlapNever: {
		name: "overlap-never", breaks: "R-OVERLAP-1", kinds: lease,
		doc: "nothing is ever in the way",
		job: inTheWay(func(_ *Job, _, _ *rules.Attempt, _ bool) bool { return false }),
	},
	FaultOverlapNewestOnly: {
		name: "overlap-newest-only", breaks: "R-OVERLAP-1", kinds: lease,
		doc: "only the newest run can be in the way, not an older one that runs longer",
		job: inTheWay(func(j *Job, other, _ *rules.Attempt, skip bool) bool {
			return other.Slot == j.job.Newest && (skip || other.Overlap == store.OverlapSkip)
		}),
	},
	FaultOverlapHolderIgnored: {
		name: "overlap-holder-ignored", breaks: "R-OVERLAP-1", kinds: lease,
		doc: "a claim that allows overlap is granted beside a holder that said skip",
		job: inTheWay(func(_ *Job, _, _ *rules.Attempt, skip bool) bool { return skip }),
	},
	FaultOverlapClaimerIgnored: {
		name: "overlap-claimer-ignored", breaks: "R-OVERLAP-1", kinds: lease,
		doc: "a claim that says skip is granted beside a holder that allows overlap",
		job: inTheWay(func(_ *Job, other, _ *rules.Attempt, _ bool) bool { return other.Overlap == store.OverlapSkip }),
	},
	FaultOverlapFirstOnly: {
		name: "overlap-first-only", breaks: "R-OVERLAP-1", kinds: lease,
		doc: "a takeover is granted whatever else runs",
		job: inTheWay(func(_ *Job, other, run *rules.Attempt, skip bool) bool {
			return run == nil && (skip || other.Overlap == store.OverlapSkip)
		}),
	},
	FaultOverlapDead: {
		name: "overlap-dead", breaks: "R-OVERLAP-2", kinds: lease,
		doc: "a run whose lease is over, or that was handed over, is in the way until it ends",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			for _, r := range j.job.Runs {
				if r.Slot == req.Slot || r.Live(now) || req.Overlap != store.OverlapSkip && r.Overlap != store.OverlapSkip {
					continue
				}
				try := j.Clone()
				a, err := try.claim(now, req)
				if fresh := try.job.LastToken != j.job.LastToken; err == nil && (fresh || a.Verdict == store.VerdictExhausted) {
					return j.saying(now, store.ClaimAnswer{Verdict: store.VerdictOverlap, Slot: r.Slot, Holder: r.Instance}), nil
				}
			}
			return j.claim(now, req)
		}),
	},
	FaultOverlapOtherJobs: {
		name: "overlap-other-jobs", breaks: "R-OVERLAP-2", kinds: lease,
		doc:   "a run of another job is in the way",
		store: func(do *storeSteps) { do.claim = overlapAnyJob },
	},
	FaultOverlapAlways: {
		name: "overlap-always", breaks: "R-OVERLAP-3", kinds: lease,
		doc: "runs never overlap, even if all say allow",
		job: inTheWay(func(*Job, *rules.Attempt, *rules.Attempt, bool) bool { return true }),
	},
}

// inTheWay decides otherwise which live lease is in the way: that of other, when run is
// claimed (nil: a first attempt) by an asker who says skip or not.
func inTheWay(blocks func(j *Job, other, run *rules.Attempt, skip bool) bool) func(*bends) {
	return claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
		run, asked := j.job.Run(req.Slot), req.Overlap
		for _, r := range j.job.Runs {
			says := store.OverlapAllow
			if r != run && blocks(j, r, run, asked == store.OverlapSkip) {
				says = store.OverlapSkip
			}
			defer set(&r.Overlap, says)()
		}
		req.Overlap = store.OverlapAllow
		a, err := j.claim(now, req)
		if r := j.job.Run(req.Slot); r != nil && r != run {
			r.Overlap = asked
		}
		return a, err
	})
}

// repeated returns the open attempt that was granted to the claim's id.
func (j *Job) repeated(req *store.ClaimRequest) *rules.Attempt {
	if r := j.job.Run(req.Slot); r != nil && r.Open() && r.Claim == req.ID {
		return r
	}
	return nil
}

// repeating bends the answer to a claim that is asked again.
func repeating(bend func(j *Job, r *rules.Attempt, now int64, req *store.ClaimRequest, a *store.ClaimAnswer)) func(*bends) {
	return answered(func(j *Job, now int64, req *store.ClaimRequest, a *store.ClaimAnswer, fresh bool) {
		if r := j.repeated(req); r != nil && !fresh {
			bend(j, r, now, req, a)
		}
	})
}

// forgetting judges a claim as if its slot were newer than the newest granted one, if
// that is to be forgotten.
func (j *Job) forgetting(now int64, req store.ClaimRequest, forget func(newest int64) bool) (store.ClaimAnswer, error) {
	newest := j.job.Newest
	if !j.job.Granted || !forget(newest) {
		return j.claim(now, req)
	}
	j.job.Newest = req.Slot - 1
	a, err := j.claim(now, req)
	j.job.Newest = max(j.job.Newest, newest)
	return a, err
}

// undone does not write what a verdict changed.
func undone(v store.Verdict) func(*bends) {
	return claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
		before := j.Clone()
		a, err := j.claim(now, req)
		if a.Verdict == v {
			*j = *before
		}
		return a, err
	})
}

// saying fills in what every answer to a claim has.
func (j *Job) saying(now int64, a store.ClaimAnswer) store.ClaimAnswer {
	a.Fingerprint, a.Now = j.job.Fingerprint, now
	return a
}

// never is longer than any bound.
const never = time.Duration(1<<63 - 1 - int64(store.LateTolerance))
