package history

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/anarchon-go/anarchon/core/store"
)

// Verdict is what came of judging a history.
type Verdict uint8

const (
	Legal   Verdict = iota + 1 // there is an order that follows the rules
	Illegal                    // there is none: the store broke a rule
	Unknown                    // it could not be found out, which is no pass
)

// String names the verdict.
func (v Verdict) String() string { return nameOf(v, "", "legal", "illegal", "unknown") }

// Judgement is a verdict and its reasons.
type Judgement struct {
	Verdict Verdict
	// Reason says, of a verdict that is not legal, what is wrong.
	Reason string
	// Culprit is, of an illegal history, the history of one job that is illegal by
	// itself, not yet made small.
	Culprit *History
	Job     string // of the culprit
	// Stuck are, of an illegal history, calls that have no place in the longest order
	// that follows the rules, beginning with the first.
	Stuck []*Op
	Jobs  int // that were judged
	Ops   int
}

// DefaultSteps is how many steps of the model a job's history may take to judge. A
// history that can be judged takes a few for each call; this many take seconds.
const DefaultSteps = 300_000

// Judge judges a history. It searches up to steps steps of the model for each job,
// 0 for [DefaultSteps]: the same history gets the same verdict on every machine.
func Judge(h *History, steps int) Judgement {
	j := Judgement{Verdict: Legal, Ops: len(h.Ops)}
	if err := h.judgeable(); err != nil {
		j.Verdict, j.Reason = Unknown, err.Error()
		return j
	}
	steps = cmp.Or(steps, DefaultSteps)
	jobs := h.byJob()
	for _, job := range slices.Sorted(maps.Keys(jobs)) {
		j.Jobs++
		resolved, err := resolve(h.Kind, jobs[job])
		if err == nil {
			switch v, stuck := search(h.Kind, resolved, steps); v {
			case Illegal:
				j.Verdict, j.Culprit, j.Job, j.Stuck = Illegal, h.with(resolved), job, stuck
				j.Reason = fmt.Sprintf("job %q: no order of its %d calls follows the rules", job, len(resolved))
				return j
			case Unknown:
				err = fmt.Errorf("its %d calls have too many orders to be judged in %d steps", len(resolved), steps)
			}
		}
		if err != nil && j.Verdict == Legal {
			j.Verdict, j.Reason = Unknown, fmt.Sprintf("job %q: %v", job, err)
		}
	}
	return j
}

// JudgeFile reads a history that was saved and judges it.
func JudgeFile(r io.Reader) (*History, Judgement, error) {
	h, err := Read(r)
	if err != nil {
		return nil, Judgement{}, err
	}
	return h, Judge(h, 0), nil
}

// judgeable says what a history lacks.
func (h *History) judgeable() error {
	if h.Kind != store.KindLease && h.Kind != store.KindClaimOnly {
		return fmt.Errorf("the history is of a store of kind %v, which has no rules", h.Kind)
	}
	for _, o := range h.Ops {
		if h.Kind == store.KindLease && o.Class == Answered && o.Now() == 0 {
			return fmt.Errorf("an answer of the lease store says no now, by which it could be judged: %v", o)
		}
	}
	return nil
}

// rules are how calls that belong together are judged: which states a call can lead
// to, and when two are the same.
type rules[S any] struct {
	init S
	step func(state S, o *Op) []S
	skip func(o *Op) bool         // calls that the states see to; nil: none
	when map[*Op][2]time.Duration // if not from call to return
	// covers reports whether whatever can follow from b can follow from a, too.
	covers func(a, b S) bool
	hash   func(state S) uint64 // the same for states that cover each other
}

// forever is after every return, and far from overflowing.
const forever = int64(1) << 60

// search looks for an order of a job's calls, each between its call and its return,
// that follows the rules.
func search(kind store.Kind, ops []*Op, steps int) (Verdict, []*Op) {
	if kind == store.KindLease {
		b := &budget{steps}
		return leaseRules(ops, b).search(ops, b)
	}
	verdict := Legal
	for _, run := range byRun(ops) {
		v, stuck := claimOnlyRules.search(run, &budget{steps})
		if v == Illegal {
			return Illegal, stuck
		}
		verdict = max(verdict, v)
	}
	return verdict, nil
}

// budget counts the steps that a search has left.
type budget struct{ left int }

// spend takes a step, if there is one left.
func (b *budget) spend() bool {
	b.left--
	return b.left >= 0
}

func (r rules[S]) search(ops []*Op, b *budget) (Verdict, []*Op) {
	calls := make([]porcupine.Operation, 0, len(ops))
	for _, o := range ops {
		if o.Class == NotApplied || o.Class == Invalid || o.Class == Lost && o.reads() || r.skip != nil && r.skip(o) {
			continue
		}
		c := porcupine.Operation{Input: o, Call: int64(o.Call), Return: int64(o.Return)}
		if w, known := r.when[o]; known {
			c.Call, c.Return = int64(w[0]), int64(w[1])
		}
		if isPending(o) {
			c.Return = forever
		}
		calls = append(calls, c)
	}
	// The state of the search is all states in which the store can be.
	m := porcupine.Model{
		Init: func() any { return []S{r.init} },
		Step: func(states, input, _ any) (bool, any) {
			var after []S
			for _, state := range states.([]S) {
				if !b.spend() {
					return false, nil
				}
				o := input.(*Op)
				next := r.step(state, o)
				if o.InFlight {
					next = append(next, state)
				}
				for _, n := range next {
					after = r.add(after, n)
				}
			}
			return len(after) > 0, after
		},
		Equal: func(a, b any) bool { return r.coverAll(a.([]S), b.([]S)) && r.coverAll(b.([]S), a.([]S)) },
		Hash: func(states any) (sum uint64) {
			for _, s := range states.([]S) {
				sum += r.hash(s)
			}
			return sum
		},
	}
	result, info := porcupine.CheckOperationsVerbose(m, calls, 0)
	switch {
	case result == porcupine.Ok:
		return Legal, nil
	case b.left < 0:
		return Unknown, nil
	}
	return Illegal, stuck(ops, info)
}

// add adds a state to a set, in which none covers another.
func (r rules[S]) add(set []S, state S) []S {
	if slices.ContainsFunc(set, func(s S) bool { return r.covers(s, state) }) {
		return set
	}
	return append(slices.DeleteFunc(set, func(s S) bool { return r.covers(state, s) }), state)
}

// coverAll reports whether each state of b is covered by one of a.
func (r rules[S]) coverAll(a, b []S) bool {
	return !slices.ContainsFunc(b, func(t S) bool { return !slices.ContainsFunc(a, func(s S) bool { return r.covers(s, t) }) })
}

// stuck returns the calls that are not in the longest order found.
func stuck(ops []*Op, info porcupine.LinearizationInfo) []*Op {
	var longest []porcupine.Operation
	for _, orders := range info.PartialLinearizationsOperations() {
		for _, order := range orders {
			if len(order) > len(longest) {
				longest = order
			}
		}
	}
	placed := map[*Op]bool{}
	for _, c := range longest {
		placed[c.Input.(*Op)] = true
	}
	left := where(ops, func(o *Op) bool { return o.Class == Answered && !placed[o] })
	slices.SortStableFunc(left, byCall)
	return left[:min(len(left), 5)]
}

// ms is a duration in the protocol's unit.
func ms(d time.Duration) int64 { return int64(d / time.Millisecond) }
