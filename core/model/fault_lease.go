package model

import (
	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// The faults of leases and heartbeats, and of whose token is current.

var leaseFaults = map[Fault]fault{
	FaultLeaseHalf: {
		name: "lease-half", breaks: "R-LEASE-1", kinds: lease,
		doc: "a lease ends after half its length",
		job: leases(func(lease int64) int64 { return lease / 2 }),
	},
	FaultLeaseSeconds: {
		name: "lease-seconds", breaks: "R-LEASE-1", kinds: lease,
		doc: "a lease is cut to whole seconds",
		job: leases(func(lease int64) int64 { return lease / 1000 * 1000 }),
	},
	FaultLeaseFromSlot: {
		name: "lease-from-slot", breaks: "R-LEASE-1", kinds: lease,
		doc: "the lease of a grant counts from its slot, not from the grant",
		job: answered(func(j *Job, now int64, req *store.ClaimRequest, a *store.ClaimAnswer, fresh bool) {
			if fresh {
				r := j.job.Run(req.Slot)
				r.LeaseEnd = min(now, req.Slot) + r.Lease
				a.Left = r.Left(now)
			}
		}),
	},
	FaultLeaseDoubled: {
		name: "lease-doubled", breaks: "R-LEASE-2", kinds: lease,
		doc: "a lease ends after twice its length",
		job: leases(func(lease int64) int64 { return 2 * lease }),
	},
	FaultLeaseForEver: {
		name: "lease-for-ever", breaks: "R-LEASE-2", kinds: lease,
		doc: "a lease never ends: the run of a dead runner is never taken over",
		job: held(func(r *rules.Attempt, _ int64) bool { return r.Open() }),
	},
	FaultLeaseAskers: {
		name: "lease-askers", breaks: "R-LEASE-3", kinds: lease,
		doc: "a lease is judged by the length that the asker uses",
		job: claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
			for _, r := range j.job.Runs {
				defer set(&r.LeaseEnd, r.LeaseEnd+rules.MS(req.Lease)-r.Lease)()
				defer set(&r.Lease, rules.MS(req.Lease))()
			}
			return j.claim(now, req)
		}),
	},
	FaultLeaseRenewsItself: {
		name: "lease-renews-itself", breaks: "R-LEASE-6", kinds: lease,
		doc: "a refused claim renews the lease that it was refused for",
		job: answered(func(j *Job, now int64, req *store.ClaimRequest, a *store.ClaimAnswer, _ bool) {
			if r := j.job.Run(req.Slot); a.Verdict == store.VerdictRunning && a.Left > 0 {
				renew(r, now, r.Lease)
				a.Left = r.Left(now)
			}
		}),
	},
	FaultLeaseNotCut: {
		name: "lease-not-cut", breaks: "R-LEASE-2", kinds: lease,
		doc: "when the store's clock goes back, leases last longer by as much",
		job: always(func(j *Job, now int64) {
			for _, r := range j.job.Runs {
				r.Lease = max(r.Lease, r.LeaseEnd-now)
			}
		}),
	},
	FaultHeartbeatShortens: {
		name: "heartbeat-shortens", breaks: "R-LEASE-5", kinds: lease,
		doc: "a heartbeat with a shorter lease shortens what is left",
		job: beating(func(j *Job, now int64, req store.HeartbeatRequest) store.HeartbeatAnswer {
			a := j.heartbeat(now, req)
			if a.Renewed {
				r := j.job.Run(req.Slot)
				r.Lease, r.LeaseEnd = rules.MS(req.Lease), now+rules.MS(req.Lease)
			}
			return a
		}),
	},
	FaultHeartbeatIdle: {
		name: "heartbeat-idle", breaks: "R-LEASE-1", kinds: lease,
		doc: "a heartbeat is answered renewed and renews nothing",
		job: beating(func(j *Job, now int64, req store.HeartbeatRequest) store.HeartbeatAnswer {
			return j.Clone().heartbeat(now, req)
		}),
	},
	FaultHeartbeatNotWhenOver: {
		name: "heartbeat-not-when-over", breaks: "R-LEASE-4", kinds: lease,
		doc: "a heartbeat after the lease ran out is refused, though nobody took the run over",
		job: unrenewed(func(j *Job, r *rules.Attempt, now int64) bool { return !r.Live(now) }),
	},
	FaultHeartbeatNotWhenOlder: {
		name: "heartbeat-not-when-older", breaks: "R-LEASE-4", kinds: lease,
		doc: "a heartbeat after the lease ran out is refused if a newer slot was granted: the run can neither go on nor end",
		job: unrenewed(func(j *Job, r *rules.Attempt, now int64) bool { return !r.Live(now) && r.Slot < j.job.Newest }),
	},
	FaultHeartbeatRevivesEnded: {
		name: "heartbeat-revives-ended", breaks: "R-TOKEN-3", kinds: lease,
		doc: "a heartbeat of a run that was closed opens it again",
		job: beating(func(j *Job, now int64, req store.HeartbeatRequest) store.HeartbeatAnswer {
			if r := j.ended(req.Slot); r != nil && r.Token == req.Token && r.Status == store.StatusInterrupted {
				j.reopen(r, store.StatusRunning).EndedAt = 0
			}
			return j.heartbeat(now, req)
		}),
	},
	FaultHeartbeatRevivesReleased: {
		name: "heartbeat-revives-released", breaks: "R-TOKEN-3", kinds: lease,
		doc: "a heartbeat that arrives after the hand-over takes the run back",
		job: beating(func(j *Job, now int64, req store.HeartbeatRequest) store.HeartbeatAnswer {
			if r := j.job.Run(req.Slot); r != nil && !r.Open() && r.Token == req.Token {
				r.Status, r.HandedOver, r.EndedAt = store.StatusRunning, false, 0
				r.Counted++
			}
			return j.heartbeat(now, req)
		}),
	},
	FaultHeartbeatAnyToken: {
		name: "heartbeat-any-token", breaks: "R-TOKEN-3", kinds: lease,
		doc: "a heartbeat renews the run's open attempt whatever its token: a stale runner is told to go on",
		job: beating(func(j *Job, now int64, req store.HeartbeatRequest) store.HeartbeatAnswer {
			if r := j.job.Run(req.Slot); r != nil {
				req.Token = r.Token
			}
			return j.heartbeat(now, req)
		}),
	},
	FaultTokenLower: {
		name: "token-lower", breaks: "R-TOKEN-3", kinds: lease,
		doc: "a token below the run's current one is accepted for it",
		job: looseToken(func(token, current store.Token) bool { return token < current }),
	},
	FaultTokenHigher: {
		name: "token-higher", breaks: "R-TOKEN-3", kinds: lease,
		doc: "a token above the run's current one is accepted for it",
		job: looseToken(func(token, current store.Token) bool { return token > current }),
	},
	FaultTokenAnySlot: {
		name: "token-any-slot", breaks: "R-TOKEN-3", kinds: lease,
		doc: "a token works for every slot of its job",
		job: stale(func(j *Job, slot *int64, token *store.Token) {
			j.attempts(func(a store.Attempt) bool {
				if a.Token == *token {
					*slot = a.Slot
				}
				return a.Token != *token
			})
		}),
	},
}

// leases bends the length of every lease that is asked for, in ms.
func leases(bend func(lease int64) int64) func(*bends) {
	return func(do *bends) {
		asking(func(req *store.ClaimRequest) { req.Lease = rules.Span(bend(rules.MS(req.Lease))) })(do)
		do.heartbeat = func(j *Job, now int64, req store.HeartbeatRequest) store.HeartbeatAnswer {
			req.Lease = rules.Span(bend(rules.MS(req.Lease)))
			return j.heartbeat(now, req)
		}
	}
}

// renew is what a heartbeat does.
func renew(r *rules.Attempt, now, lease int64) {
	r.LeaseEnd = max(r.LeaseEnd, now+lease)
	r.Lease = max(lease, r.LeaseEnd-now)
}

// held also takes a run for held whose lease is over.
func held(bend func(r *rules.Attempt, now int64) bool) func(*bends) {
	return claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
		if r := j.job.Run(req.Slot); r != nil && !r.Live(now) && j.repeated(&req) == nil && bend(r, now) {
			return j.saying(now, store.ClaimAnswer{Verdict: store.VerdictRunning, Attempt: r.Attempt, Holder: r.Instance}), nil
		}
		return j.claim(now, req)
	})
}

// stale changes for which run, or by which token, a heartbeat or a finish counts.
func stale(bend func(j *Job, slot *int64, token *store.Token)) func(*bends) {
	return func(do *bends) {
		do.heartbeat = func(j *Job, now int64, req store.HeartbeatRequest) store.HeartbeatAnswer {
			bend(j, &req.Slot, &req.Token)
			return j.heartbeat(now, req)
		}
		do.finish = func(j *Job, now int64, req store.FinishRequest) store.FinishAnswer {
			bend(j, &req.Slot, &req.Token)
			return j.finish(now, req)
		}
	}
}

// looseToken takes a token for the one of the run's open attempt.
func looseToken(passes func(token, current store.Token) bool) func(*bends) {
	return stale(func(j *Job, slot *int64, token *store.Token) {
		if r := j.job.Run(*slot); r != nil && r.Open() && passes(*token, r.Token) {
			*token = r.Token
		}
	})
}

// unrenewed refuses the heartbeats of some unfinished runs.
func unrenewed(refused func(j *Job, r *rules.Attempt, now int64) bool) func(*bends) {
	return beating(func(j *Job, now int64, req store.HeartbeatRequest) store.HeartbeatAnswer {
		if r := j.job.Run(req.Slot); r != nil && refused(j, r, now) {
			return store.HeartbeatAnswer{Now: now}
		}
		return j.heartbeat(now, req)
	})
}
