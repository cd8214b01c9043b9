// Package modelwalk tests a backend against the reference store of package model.
//
// A [Walk] sends the same random requests to the backend and to the model, on the
// same clock, and compares the answers field by field. A backend's test creates a
// walk, adds its namespaces, and sets the fields that describe how the backend may
// differ from the model. [Compare] runs such walks against the correct model.
// [DetectFaults] runs them against faulty models, to prove that they can fail.
package modelwalk

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// Backend is what a walk calls. The walk also uses HeartbeatBatch if the backend has
// that method, and requires [store.Pauser] if [Mix.Pause] is not zero.
type Backend interface {
	store.Store
	store.JobsRecaller
	ClaimBatch(context.Context, []store.ClaimRequest) []store.Result[store.ClaimAnswer]
	FinishBatch(context.Context, []store.FinishRequest) []store.Result[store.FinishAnswer]
}

// Namespace is one namespace of the store under test.
type Namespace struct {
	// Name is the name of the namespace in the model.
	Name string
	// Instances are the backends that serve the namespace. Each call goes to a random one.
	Instances []Backend

	grants     []grant               // in the order in which they were won
	versions   map[string]int64      // of the control records that were written, by key
	unfinished []store.UnfinishedRun // as last recalled, so a token may be stale
}

// grant is a claim that was won, with the backend's token.
type grant struct {
	store.ClaimRequest
	token store.Token
}

// Clock is the store's clock, which a walk controls. Times are Unix milliseconds.
type Clock struct {
	Now func() int64
	Set func(int64)
}

// Walk is one random sequence of requests. The constructors set defaults, which a
// test may change before [Walk.Run] and between calls to it.
type Walk struct {
	// Rand is the source of the random choices, except those for control records.
	Rand *rand.Rand
	// Counts records the kinds of answers that the backend gave.
	Counts Counts
	// Namespaces must have at least one element. The first receives most requests.
	Namespaces []*Namespace
	// Mix says how often each kind of step is taken.
	Mix Mix
	// Jobs are the job names to use. The first receives most requests.
	Jobs []string
	// HistorySizes are the values of HistorySize in claims.
	HistorySizes []int
	// MaxClaimBatch limits a batch of claims, and MaxUpdateBatch a batch of
	// heartbeats or finishes.
	MaxClaimBatch, MaxUpdateBatch int

	// NoJobState is for a backend that does not support Jobs, and stores neither the
	// schedule of a claim nor that it was manual.
	NoJobState bool
	// SamePageTokens requires the page tokens of History to equal the model's. It also
	// lets a Jobs request start after any job name, without a previous page.
	SamePageTokens bool
	// ServerTokensAndTimes is for a backend whose server assigns the fencing tokens
	// and the times of attempts. Its tokens must increase and correspond one to one
	// to the model's, and its times must be in order.
	ServerTokensAndTimes bool

	// AdjustClaims, if not nil, may change a batch of claims before it is sent.
	AdjustClaims func([]store.ClaimRequest)
	// AcceptClaim, if not nil, may accept an answer that the model would not give.
	// If it returns true, the walk does not send the claim to that model.
	AcceptClaim func(m *model.Store, q store.ClaimRequest, got store.ClaimAnswer) bool
	// AfterClaim, if not nil, is called for each claim after its batch was compared.
	AfterClaim func(ns *Namespace, q store.ClaimRequest, got store.ClaimAnswer)
	// AdjustJob, if not nil, may change the model's state of a job before the comparison.
	AdjustJob func(ns *Namespace, got store.JobState, want *store.JobState)
	// Verify, if not nil, checks the stored data at the end of a Run that found no difference.
	Verify func()

	t           testing.TB
	seed        uint64
	step        int
	clock       Clock
	requests    generator
	controlRand *rand.Rand   // see takeControlStep
	references  []*reference // The first is the correct model.
}

// Mix holds the relative frequencies of the kinds of steps. Zero disables a kind.
type Mix struct {
	ClockForward, ClockJump, ClockBack int
	Claim, Heartbeat, Finish, Pause    int
	Jobs, Unfinished, History          int
	// Extra are steps that only this backend has, such as a restart.
	Extra []Step
}

// Step is a kind of step and its relative frequency.
type Step struct {
	Weight int
	Do     func(*Namespace)
}

// LongName is one byte shorter than the longest job name.
var LongName = strings.Repeat("x", store.MaxNameBytes-1)

// DefaultJobs are names that a careless store would confuse with each other.
var DefaultJobs = []string{"a", "A", "a ", "\x00", "a\x00b", "jobs/😀", "\ufeff", LongName + "y", LongName + "z"}

// Params identifies a walk. [Compare] and [DetectFaults] pass it to the function
// that sets up the backend.
type Params struct {
	Seed uint64

	faults []model.Fault // of the models to compare with besides the correct one
}

// New returns a walk for a store whose clock the test controls. If claimOnly is nil,
// the store has leases.
func New(t testing.TB, p Params, clock Clock, claimOnly *model.ClaimOnly) *Walk {
	now := func() time.Time { return store.Time(clock.Now()) }
	w := newWalk(t, p, model.Options{Now: now, ClaimOnly: claimOnly})
	w.clock = clock
	w.requests = newTimedGenerator(w, claimOnly != nil)
	w.HistorySizes = []int{1, 1, 2, 3, 100}
	w.Mix = Mix{
		ClockForward: 20, ClockJump: 3, ClockBack: 3,
		Claim: 33, Heartbeat: 11, Finish: 11, Pause: 3,
		Jobs: 5, Unfinished: 6, History: 6,
	}
	return w
}

// NewClockless returns a walk for a claim-only store that has no clock. Each job
// keeps one element of HistorySizes for the whole walk.
func NewClockless(t testing.TB, p Params, options model.Options) *Walk {
	w := newWalk(t, p, options)
	w.requests = clocklessGenerator{w}
	w.HistorySizes = []int{2, 5, 1, 100, 3, 10, 4, 1, 2, 5}
	w.Mix = Mix{Claim: 53, Finish: 27, History: 12, Jobs: 5, Heartbeat: 2, Unfinished: 1}
	return w
}

func newWalk(t testing.TB, p Params, options model.Options) *Walk {
	w := &Walk{
		Rand:           rand.New(rand.NewPCG(p.Seed, 7)),
		Counts:         Counts{},
		Jobs:           DefaultJobs,
		MaxClaimBatch:  8,
		MaxUpdateBatch: 6,
		t:              t,
		seed:           p.Seed,
		controlRand:    rand.New(rand.NewPCG(p.Seed, 8)),
	}

	for _, fault := range append([]model.Fault{model.NoFault}, p.faults...) {
		options.Fault = fault
		w.references = append(w.references, &reference{fault: fault, store: model.New(options), tokens: newTokenMap()})
	}
	return w
}

// AddNamespace adds a namespace that the given backends serve.
func (w *Walk) AddNamespace(name string, instances ...Backend) {
	w.Namespaces = append(w.Namespaces, &Namespace{Name: name, Instances: instances, versions: map[string]int64{}})
}

// Run takes the given number of steps. It stops at the first difference between the
// backend and the correct model, and returns that difference.
func (w *Walk) Run(steps int) error {
	for ; steps > 0 && w.difference() == nil; steps-- {
		w.takeStep()
		w.takeControlStep()
		w.step++
	}

	if w.Verify != nil && w.difference() == nil {
		w.Verify()
	}
	return w.difference()
}

// difference returns the first difference from the correct model, or nil.
func (w *Walk) difference() error { return w.references[0].difference }

func (w *Walk) takeStep() {
	ns := w.Namespaces[0]
	if w.Rand.IntN(3) == 0 {
		ns = Pick(w.Rand, w.Namespaces)
	}

	const forward, back = 1, -1
	moveClock := func(direction, maxMillis int64) func(*Namespace) {
		return func(*Namespace) { w.clock.Set(w.clock.Now() + direction*w.Rand.Int64N(maxMillis)) }
	}
	steps := append([]Step{
		{w.Mix.ClockForward, moveClock(forward, 12_000)},
		{w.Mix.ClockJump, moveClock(forward, 600_000)},
		{w.Mix.ClockBack, moveClock(back, Pick(w.Rand, []int64{60_000, 600_000, 600_000}))},
		{w.Mix.Claim, w.claim},
		{w.Mix.Heartbeat, w.heartbeat},
		{w.Mix.Finish, w.finish},
		{w.Mix.Pause, w.pause},
		{w.Mix.Jobs, func(ns *Namespace) { w.CompareJobs(ns) }},
		{w.Mix.Unfinished, w.unfinished},
		{w.Mix.History, w.history},
	}, w.Mix.Extra...)

	// Choose a step with a probability that is proportional to its weight.
	total := 0
	for _, step := range steps {
		total += step.Weight
	}
	n := w.Rand.IntN(total)
	for _, step := range steps {
		n -= step.Weight
		if n < 0 {
			step.Do(ns)
			return
		}
	}
}

// reference is one of the models that a walk compares the backend with.
type reference struct {
	fault      model.Fault
	store      *model.Store
	tokens     tokenMap // used with ServerTokensAndTimes
	page       string   // the model's page token in the current History listing
	difference error    // the first difference; the model receives no requests after it
}

// agreeing returns the models that have not differed from the backend.
func (w *Walk) agreeing() (references []*reference) {
	for _, r := range w.references {
		if r.difference == nil {
			references = append(references, r)
		}
	}
	return references
}

// check calls compare with the namespace of each model that still agrees with the
// backend, and records the differences that compare returns.
func (w *Walk) check(ns *Namespace, compare func(*reference, *model.Store) error) {
	for _, r := range w.agreeing() {
		if err := compare(r, r.store.Namespace(ns.Name)); err != nil {
			r.difference = fmt.Errorf("seed %d, step %d, namespace %q: %w", w.seed, w.step, ns.Name, err)
		}
	}
}

// Pick returns a random element of values.
func Pick[T any](r *rand.Rand, values []T) T { return values[r.IntN(len(values))] }
