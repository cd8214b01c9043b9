package model

import (
	"iter"
	"slices"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// bends are what a fault can put in the place of a verb, or around it. The rules
// themselves know nothing of faults: one changes the request, the answer, or what the
// job remembers, before the rules or after them.
type bends struct {
	before    func(j *Job, now int64)                         // every call
	ask       func(req store.ClaimRequest) store.ClaimRequest // what a claim asks for
	claim     func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error)
	heartbeat func(j *Job, now int64, req store.HeartbeatRequest) store.HeartbeatAnswer
	finish    func(j *Job, now int64, req store.FinishRequest) store.FinishAnswer
	trim      func(j *Job)

	recall    func(u *store.UnfinishedRun, a *rules.Attempt) bool // false: it is left out
	state     func(j *Job, s *store.JobState)
	shown     func(newestFirst iter.Seq[store.Attempt]) iter.Seq[store.Attempt]
	parsePage func(s string) (rules.Place, error)
	precedes  func(p rules.Place, a store.Attempt) bool
}

var truth = bends{
	before:    func(*Job, int64) {},
	ask:       func(req store.ClaimRequest) store.ClaimRequest { return req },
	claim:     (*Job).claim,
	heartbeat: (*Job).heartbeat,
	finish:    (*Job).finish,
	trim:      (*Job).trim,
	recall:    func(*store.UnfinishedRun, *rules.Attempt) bool { return true },
	state:     func(*Job, *store.JobState) {},
	shown:     func(all iter.Seq[store.Attempt]) iter.Seq[store.Attempt] { return all },
	parsePage: rules.ParsePlace,
	precedes:  func(p rules.Place, a store.Attempt) bool { return p.Precedes(&a) },
}

// storeSteps are what a [Store] does around the rules of its jobs.
type storeSteps struct {
	refuse  func(err error) error // what becomes of an invalid request
	key     func(namespace, job string) jobKey
	slot    func(slot int64) int64
	checkID func(s *Store, key jobKey, id store.ClaimID) error
	claim   func(s *Store, key jobKey, now int64, req store.ClaimRequest) (store.ClaimAnswer, error)
	trimmed func(s *Store, key jobKey) // after a job was written
	seesAll func(namespace string, key jobKey) bool
	shown   func(now int64) int64 // what an answer says of the store's now
}

var storeTruth = storeSteps{
	refuse:  func(err error) error { return err },
	key:     func(namespace, job string) jobKey { return jobKey{namespace, job} },
	slot:    func(slot int64) int64 { return slot },
	checkID: checkJob,
	claim:   (*Store).claim,
	trimmed: func(*Store, jobKey) {}, // each job trims its own history
	seesAll: func(namespace string, key jobKey) bool { return key.namespace == namespace },
	shown:   func(now int64) int64 { return now },
}

func (j *Job) bends() *bends { return &jobBends[j.fault] }

// begin comes before each verb that looks at leases.
func (j *Job) begin(now int64) *bends {
	j.bends().before(j, now)
	return j.bends()
}

// The wrappers below say where a fault sets to work.

type claimVerb = func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error)

func claiming(verb claimVerb) func(*bends) { return func(do *bends) { do.claim = verb } }

// always does something before every call.
func always(bend func(j *Job, now int64)) func(*bends) { return func(do *bends) { do.before = bend } }

// asking changes what the rules are asked.
func asking(bend func(*store.ClaimRequest)) func(*bends) {
	return func(do *bends) {
		do.ask = func(req store.ClaimRequest) store.ClaimRequest {
			bend(&req)
			return req
		}
	}
}

// answered looks at the answer to a claim. fresh: it granted an attempt just now.
func answered(bend func(j *Job, now int64, req *store.ClaimRequest, a *store.ClaimAnswer, fresh bool)) func(*bends) {
	return claiming(func(j *Job, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
		last := j.job.LastToken
		a, err := j.claim(now, req)
		if err == nil {
			bend(j, now, &req, &a, j.job.LastToken != last)
		}
		return a, err
	})
}

func beating(verb func(j *Job, now int64, req store.HeartbeatRequest) store.HeartbeatAnswer) func(*bends) {
	return func(do *bends) { do.heartbeat = verb }
}

// finishing bends a finish. a is the attempt that it is for, nil if there is none, and
// open if it was; both are as they were before. What it returns is whether it is recorded.
func finishing(verb func(j *Job, now int64, req store.FinishRequest, a *rules.Attempt, open bool) bool) func(*bends) {
	return func(do *bends) {
		do.finish = func(j *Job, now int64, req store.FinishRequest) store.FinishAnswer {
			a := j.granted(req.Slot, req.Token)
			return store.FinishAnswer{Recorded: verb(j, now, req, a, a != nil && a.Open()), Now: now}
		}
	}
}

// And these change what the job remembers, as no rule does.

// reopen moves an ended run back to the unfinished ones. What ended is shared with
// clones, so it moves a copy.
func (j *Job) reopen(a *rules.Attempt, status store.Status) *rules.Attempt {
	c := *a
	c.Unfinished, c.Status = true, status
	j.past = without(j.past, a)
	j.job.Runs = append(j.job.Runs, &c)
	j.sortRuns()
	j.job.Ended--
	return &c
}

// endAs moves an unfinished run to the history with a status.
func (j *Job) endAs(a *rules.Attempt, status store.Status) {
	a.Unfinished, a.Status = false, status
	j.job.Runs = without(j.job.Runs, a)
	j.remember(a)
	j.job.Ended++
}

func without(all []*rules.Attempt, a *rules.Attempt) []*rules.Attempt {
	return slices.DeleteFunc(slices.Clone(all), func(o *rules.Attempt) bool { return o == a })
}

// set changes a value until what it returns is called.
func set[T any](p *T, v T) (restore func()) {
	was := *p
	*p = v
	return func() { *p = was }
}
