package model

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Options configure a [Store]. The zero value is a lease store on the wall
// clock without faults.
type Options struct {
	// Now is the store's clock; nil means time.Now. It is called once per verb,
	// with the store locked, and must not call the store.
	Now func() time.Time
	// Namespace is the one that the store's verbs work in; see
	// [Store.Namespace].
	Namespace string
	// ClaimOnly makes it a claim-only store; nil means a lease store.
	ClaimOnly *ClaimOnly
	// Fault bends one rule. It is for testing tests. A fault that stores of
	// this kind can't have does nothing; see [Faults].
	Fault Fault
}

// Store is a [store.Store] in memory: the rules of [Job] for many jobs. Jobs
// are never forgotten, and there is no bound on their number. It is safe for
// concurrent use. A call whose context is over is refused before it does
// anything ([store.ErrNotApplied]).
type Store struct {
	*shared
	namespace string
	first     bool // see FirstRelease
}

var (
	_ store.JobsRecaller = (*Store)(nil)
	_ store.Pauser       = (*Store)(nil)
)

// shared is what all namespaces of a store have in common.
type shared struct {
	opt Options
	do  *storeSteps

	mu   sync.Mutex
	jobs map[jobKey]state
	ids  idIndex
}

// state is what is remembered of one job: a [Job], or a claim-only one.
type state interface {
	Claim(now int64, req store.ClaimRequest) (store.ClaimAnswer, error)
	Finish(now int64, req store.FinishRequest) store.FinishAnswer
	History(now int64, req store.HistoryRequest) (store.HistoryAnswer, error)
	State(now int64) store.JobState
	used() bool                  // something was granted, or it was paused
	holds(id store.ClaimID) bool // an unfinished run was granted to it
	clone() state
}

type jobKey struct{ namespace, job string }

// New returns an empty store. It panics if the fault is none of the package's.
func New(o Options) *Store {
	o.Fault.must()
	if o.Now == nil {
		o.Now = time.Now
	}
	s := &shared{opt: o, do: &storeRules[o.Fault], jobs: map[jobKey]state{}, ids: idIndex{of: map[ownID]string{}}}
	return &Store{shared: s, namespace: o.Namespace}
}

// Namespace returns a view of the same store for the services of another
// namespace: they do not see each other's jobs.
func (s *Store) Namespace(name string) *Store { return &Store{s.shared, name, s.first} }

// Describe says what kind of store this is.
func (s *Store) Describe(ctx context.Context) (store.Description, error) {
	d := store.Description{
		Kind: store.KindLease, Memory: store.Memory{Forever: true}, Clock: store.ClockStore,
		Fenced: true, History: true, Product: "the model, in memory", Format: 1,
		Warnings: []string{"nothing outlives this process; use it for tests and simulations only"},
	}
	if c := s.opt.ClaimOnly; c != nil {
		d.Kind, d.Memory, d.Fenced = store.KindClaimOnly, c.memory(), !c.NoFence
		if c.NoClock {
			d.Clock = store.ClockNone
		}
	}
	return d, alive(ctx)
}

// step makes a verb atomic, unless its call is over or it is refused. told is the Now of its
// answer.
func (s *Store) step(ctx context.Context, refusal error, told *int64, verb func(now int64) error) error {
	if err := cmp.Or(alive(ctx), s.do.refuse(refusal)); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.opt.Now().UnixMilli()
	err := verb(now)
	if err == nil {
		*told = s.do.shown(s.opt.ClaimOnly.shown(now))
	}
	return err
}

// Claim judges a claim; see [Job.Claim].
func (s *Store) Claim(ctx context.Context, req store.ClaimRequest) (a store.ClaimAnswer, err error) {
	err = s.step(ctx, req.Validate(), &a.Now, func(now int64) error {
		req.Slot = s.do.slot(req.Slot)
		if s.first {
			req.Schedule, req.ByHand = "", false
		}
		a, err = s.do.claim(s, s.do.key(s.namespace, req.Job), now, req)
		return err
	})
	return a, err
}

// claim is the step that must be atomic. The store is locked.
func (s *Store) claim(key jobKey, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
	if err := s.do.checkID(s, key, req.ID); err != nil {
		return store.ClaimAnswer{}, err
	}
	return s.decide(s.job(key), key, now, req)
}

// decide judges a claim by a state of its job, and keeps that. A job that was never granted
// leaves nothing behind.
func (s *Store) decide(j state, key jobKey, now int64, req store.ClaimRequest) (store.ClaimAnswer, error) {
	defer s.hide(j)()
	a, err := j.Claim(now, req)
	if err == nil && j.used() {
		s.jobs[key] = j
		if a.Verdict == store.VerdictWon && s.opt.ClaimOnly == nil {
			s.ids.add(req.ID, key, s.jobs)
		}
		s.do.trimmed(s, key)
	}
	return a, err
}

// job returns a job's state, an empty one if nothing of it is known.
func (s *Store) job(key jobKey) state {
	if j, known := s.jobs[key]; known {
		return j
	}
	if s.opt.ClaimOnly != nil {
		return newTaken(*s.opt.ClaimOnly, s.opt.Fault)
	}
	return NewJob(s.opt.Fault)
}

// Heartbeat renews a lease; see [Job.Heartbeat].
func (s *Store) Heartbeat(ctx context.Context, req store.HeartbeatRequest) (a store.HeartbeatAnswer, err error) {
	err = s.step(ctx, cmp.Or(s.leaseOnly(), req.Validate()), &a.Now, func(now int64) error {
		req.Slot = s.do.slot(req.Slot)
		a = s.job(s.do.key(s.namespace, req.Job)).(*Job).Heartbeat(now, req)
		return nil
	})
	return a, err
}

// Finish ends an attempt; see [Job.Finish].
func (s *Store) Finish(ctx context.Context, req store.FinishRequest) (a store.FinishAnswer, err error) {
	err = s.step(ctx, req.Validate(), &a.Now, func(now int64) error {
		if req.Outcome == store.OutcomeReleased && s.opt.ClaimOnly != nil {
			return fmt.Errorf("outcome released: %w: nobody could take the run over; finish it as interrupted", store.ErrUnsupported)
		}
		req.Slot = s.do.slot(req.Slot)
		key := s.do.key(s.namespace, req.Job)
		j := s.job(key)
		defer s.hide(j)()
		a = j.Finish(now, req)
		s.do.trimmed(s, key)
		return nil
	})
	return a, err
}

// Unfinished recalls the unfinished runs of the jobs, or, without names, of all
// jobs of the namespace, by job and slot.
func (s *Store) Unfinished(ctx context.Context, req store.UnfinishedRequest) (a store.UnfinishedAnswer, err error) {
	err = s.step(ctx, cmp.Or(s.leaseOnly(), req.Validate()), &a.Now, func(now int64) error {
		for _, key := range s.recalled(req.Jobs) {
			if j, known := s.jobs[key].(*Job); known {
				restore := s.hide(j)
				a.Runs = j.appendUnfinished(a.Runs, key.job, now)
				restore()
			}
		}
		if s.first {
			for i := range a.Runs {
				a.Runs[i].End, a.Runs[i].ByHand = 0, false
			}
		}
		return nil
	})
	return a, err
}

// recalled returns the keys of the jobs, or without names of all that can be
// seen, sorted.
func (s *Store) recalled(names []string) []jobKey {
	var keys []jobKey
	for _, name := range names {
		keys = append(keys, s.do.key(s.namespace, name))
	}
	if len(names) == 0 {
		for key := range s.jobs {
			if s.do.seesAll(s.namespace, key) {
				keys = append(keys, key)
			}
		}
	}
	slices.SortFunc(keys, compareKeys)
	return slices.Compact(keys)
}

// History recalls a page of a job's attempts; see [Job.History].
func (s *Store) History(ctx context.Context, req store.HistoryRequest) (a store.HistoryAnswer, err error) {
	err = s.step(ctx, req.Validate(), &a.Now, func(now int64) error {
		a, err = s.job(s.do.key(s.namespace, req.Job)).History(now, req)
		if s.first {
			for i := range a.Attempts {
				a.Attempts[i].ByHand = false
			}
		}
		return err
	})
	return a, err
}

// Jobs recalls what the store knows of jobs; see [Job.State].
func (s *Store) Jobs(ctx context.Context, req store.JobsRequest) (a store.JobsAnswer, err error) {
	err = s.step(ctx, cmp.Or(s.sinceFirst(), req.Validate()), &a.Now, func(now int64) error {
		paged := len(req.Jobs) == 0
		for _, key := range s.recalled(req.Jobs) {
			if paged && key.job <= req.Page { // a page begins after the job that its place names
				continue
			}
			state := s.job(key).State(now)
			if state == (store.JobState{}) {
				continue // not known, or all is forgotten
			}
			if paged && len(a.Jobs) == req.Limit {
				a.Next = a.Jobs[req.Limit-1].Job
				break
			}
			state.Job = key.job
			a.Jobs = append(a.Jobs, state)
		}
		return nil
	})
	return a, err
}

// Pause pauses a job, or ends its pause; see [Job.Pause].
func (s *Store) Pause(ctx context.Context, req store.PauseRequest) (a store.PauseAnswer, err error) {
	err = s.step(ctx, cmp.Or(s.sinceFirst(), s.leaseOnly(), req.Validate()), &a.Now, func(now int64) error {
		key := s.do.key(s.namespace, req.Job)
		j := s.job(key).(*Job)
		if a = j.Pause(now, req); j.used() {
			s.jobs[key] = j
		}
		return nil
	})
	return a, err
}

func (s *Store) leaseOnly() error {
	if s.opt.ClaimOnly != nil {
		return store.ErrUnsupported
	}
	return nil
}

func alive(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%w: %w", store.ErrNotApplied, err)
	}
	return nil
}

func compareKeys(a, b jobKey) int {
	return cmp.Or(cmp.Compare(a.job, b.job), cmp.Compare(a.namespace, b.namespace))
}
