package model

import (
	"cmp"
	"slices"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// Job is what a store remembers of one job, and the rules that change it, which are
// those of package rules. The zero value is a job that nothing was granted of yet.
//
// Its methods are the verbs, each one atomic step: they are told the store's
// now (Unix milliseconds) and expect requests that their Validate accepts. They
// are deterministic and touch nothing else. A Job is not safe for concurrent
// use and must not be copied; [Job.Clone] copies it.
type Job struct {
	fault Fault // which verbs are bent; 0 is the truth
	job   rules.Job
	// past has every other attempt that is remembered, by slot and number: of ended
	// runs, and the earlier ones of unfinished runs. They never change, so clones share
	// them.
	past []*rules.Attempt
}

// NewJob returns a job whose rules have one fault. It is for testing tests, and
// panics if the fault is none of the package's.
func NewJob(f Fault) *Job {
	f.must()
	return &Job{fault: f}
}

// Clone returns an independent copy.
func (j *Job) Clone() *Job {
	c := *j
	c.past = slices.Clip(j.past)
	attempts := make([]rules.Attempt, len(j.job.Runs))
	c.job.Runs = make([]*rules.Attempt, len(j.job.Runs))
	for i, a := range j.job.Runs {
		attempts[i] = *a
		c.job.Runs[i] = &attempts[i]
	}
	c.job.Changes = rules.Changes{}
	return &c
}

func (j *Job) clone() state { return j.Clone() }

func (j *Job) used() bool { return j.job.Granted || j.job.Pause != store.Pause{} }

func (j *Job) holds(id store.ClaimID) bool { return j.job.Holds(id) }

// Claim decides whether the request's instance may execute the run. The error is a
// [store.InvalidError]: the claim id belongs to another slot or instance; nothing
// changed.
func (j *Job) Claim(now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
	do := j.begin(now)
	return do.claim(j, now, do.ask(req))
}

func (j *Job) claim(now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
	a, err := j.job.Claim(now, &req, j.ended(req.Slot))
	j.keep()
	return a, err
}

// ClaimSeen is Claim for a checker that saw a store grant this token: a store may
// hand out greater tokens than rule 8 asks for. A grant's token is the one seen,
// or, if the rules do not allow it, the least that they allow.
func (j *Job) ClaimSeen(now int64, req store.ClaimRequest, token store.Token) (store.ClaimAnswer, error) {
	last := j.job.LastToken
	a, err := j.Claim(now, req)
	if j.job.LastToken != last && token > a.Token {
		a.Token = token
		j.job.Run(req.Slot).Token, j.job.LastToken = token, token
	}
	return a, err
}

// Heartbeat renews the lease of an open attempt.
func (j *Job) Heartbeat(now int64, req store.HeartbeatRequest) store.HeartbeatAnswer {
	return j.begin(now).heartbeat(j, now, req)
}

func (j *Job) heartbeat(now int64, req store.HeartbeatRequest) store.HeartbeatAnswer {
	a := j.job.Heartbeat(now, &req)
	j.keep()
	return a
}

// Finish ends an attempt or hands it over. It is judged by the record of the attempt
// that the token was granted to; if that was trimmed, it is lost.
func (j *Job) Finish(now int64, req store.FinishRequest) store.FinishAnswer {
	return j.begin(now).finish(j, now, req)
}

func (j *Job) finish(now int64, req store.FinishRequest) store.FinishAnswer {
	a := j.job.Finish(now, &req, j.granted(req.Slot, req.Token))
	j.keep()
	return a
}

// Pause pauses the job, or ends its pause.
func (j *Job) Pause(now int64, req store.PauseRequest) store.PauseAnswer {
	a := j.job.SetPause(now, &req)
	j.keep()
	return a
}

// keep puts into the history what a verb made of it.
func (j *Job) keep() {
	for _, a := range j.job.Updated {
		if !a.Unfinished {
			j.remember(a)
		}
	}
	j.bends().trim(j)
	j.job.Changes = rules.Changes{Updated: j.job.Updated[:0], New: j.job.New[:0]}
}

// remember adds an attempt to the past, at its place. It never moves others: a clone may
// share the array.
func (j *Job) remember(a *rules.Attempt) {
	if _, i := j.span(a.Slot); i == len(j.past) { // the attempts of a run end in their order
		j.past = append(j.past, a)
	} else {
		j.past = slices.Insert(slices.Clip(j.past), i, a)
	}
}

// trim drops as many ended runs as the rules say: of the oldest slots, or those that were
// granted first.
func (j *Job) trim() {
	for range j.job.Trim {
		i := slices.IndexFunc(j.past, func(a *rules.Attempt) bool { return j.job.Run(a.Slot) == nil })
		first := j.past[i]
		if j.job.ByToken {
			first = slices.MinFunc(j.endedRuns(), func(a, b *rules.Attempt) int { return cmp.Compare(a.Token, b.Token) })
		}
		j.drop(first.Slot)
	}
}

// endedRuns returns the last attempts of the ended runs, by slot.
func (j *Job) endedRuns() []*rules.Attempt {
	return slices.DeleteFunc(slices.Clone(j.past), func(a *rules.Attempt) bool { return a != j.ended(a.Slot) })
}

// drop forgets the attempts of an ended run.
func (j *Job) drop(slot int64) {
	from, to := j.span(slot)
	if from == 0 {
		j.past = j.past[to:]
	} else {
		j.past = slices.Concat(j.past[:from], j.past[to:])
	}
}

// span is where the attempts of a slot are in the past.
func (j *Job) span(slot int64) (from, to int) {
	// The newest is asked for most.
	if n := len(j.past); n == 0 || j.past[n-1].Slot < slot {
		return n, n
	}
	from, _ = slices.BinarySearchFunc(j.past, slot, func(a *rules.Attempt, slot int64) int { return cmp.Compare(a.Slot, slot) })
	for to = from; to < len(j.past) && j.past[to].Slot == slot; to++ {
	}
	return from, to
}

// ended returns the last attempt of a run that ended, or nil.
func (j *Job) ended(slot int64) *rules.Attempt {
	if from, to := j.span(slot); from < to && j.job.Run(slot) == nil {
		return j.past[to-1]
	}
	return nil
}

// granted returns the attempt that a token was granted to, or nil.
func (j *Job) granted(slot int64, token store.Token) *rules.Attempt {
	if a := j.job.Run(slot); a != nil && a.Token == token {
		return a
	}
	from, to := j.span(slot)
	for i := to - 1; i >= from; i-- {
		if j.past[i].Token == token {
			return j.past[i]
		}
	}
	return nil
}
