package history

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// History is the set of calls made to one store, as the callers observed them.
type History struct {
	// About is an optional description of the recording.
	About string
	// Kind is the kind that the store declares. It selects the rules to check.
	Kind store.Kind
	// Ops are the calls, in any order.
	Ops []*Op
}

// Op is one store call, as its caller observed it. Exactly one of the five request fields is set.
// The matching answer field is set if the call was answered.
type Op struct {
	Process string // name of the caller; calls of one process may overlap
	// Call and Return are offsets from the start of the history, on one monotonic clock. An
	// answered call took effect between them. An unanswered call may take effect after Return.
	Call, Return time.Duration

	Claim      *store.ClaimRequest
	Heartbeat  *store.HeartbeatRequest
	Finish     *store.FinishRequest
	Unfinished *store.UnfinishedRequest
	History    *store.HistoryRequest

	Claimed  store.ClaimAnswer
	Beaten   store.HeartbeatAnswer
	Finished store.FinishAnswer
	Listed   store.UnfinishedAnswer
	Page     store.HistoryAnswer

	Class Class
	Error string // error text, if the call was not answered

	// Unheard reports that the caller discarded the answer to simulate its loss. The checker still
	// verifies the answer.
	Unheard bool
	// InFlight reports that the call had not returned when [Minimise] truncated the history, so it
	// may not have taken effect yet.
	InFlight bool
	// Maybe lists the ways in which an unanswered call to a lease store may have taken effect.
	// Having no effect is always possible too. If Maybe is nil, the checker infers it from the rest
	// of the history.
	Maybe []Effect

	run onRun // for a history read of a claim-only store: the part about the run being checked
}

// Class classifies how a call ended.
type Class uint8

const (
	Answered   Class = iota + 1
	Lost             // no answer: the call may have taken effect, or may do so later
	NotApplied       // the store reported that the call definitely had no effect
	Invalid          // the store rejected the request as a protocol violation
)

var classNames = []string{"", "answered", "lost", "not-applied", "invalid"}

// String returns the name of the class in history files.
func (c Class) String() string { return nameOf(c, classNames...) }

func nameOf[T ~uint8](v T, names ...string) string {
	if int(v) >= len(names) {
		return "unset"
	}
	return names[v]
}

// ClassOf returns the class of a call that ended with err.
func ClassOf(err error) Class {
	switch {
	case err == nil:
		return Answered
	case store.IsUnknown(err):
		return Lost
	case errors.Is(err, store.ErrInvalid):
		return Invalid
	}
	return NotApplied
}

// Now returns the store's time from the answer, or 0 if there is none.
func (o *Op) Now() int64 {
	switch {
	case o.Class != Answered:
		return 0
	case o.Claim != nil:
		return o.Claimed.Now
	case o.Heartbeat != nil:
		return o.Beaten.Now
	case o.Finish != nil:
		return o.Finished.Now
	case o.Unfinished != nil:
		return o.Listed.Now
	}
	return o.Page.Now
}

// Jobs returns the names of the jobs in the request.
func (o *Op) Jobs() []string {
	switch {
	case o.Claim != nil:
		return []string{o.Claim.Job}
	case o.Heartbeat != nil:
		return []string{o.Heartbeat.Job}
	case o.Finish != nil:
		return []string{o.Finish.Job}
	case o.Unfinished != nil:
		return o.Unfinished.Jobs
	}
	return []string{o.History.Job}
}

// Slot returns the slot in the request. It returns false for reads, which have no slot.
func (o *Op) Slot() (int64, bool) {
	switch {
	case o.Claim != nil:
		return o.Claim.Slot, true
	case o.Heartbeat != nil:
		return o.Heartbeat.Slot, true
	case o.Finish != nil:
		return o.Finish.Slot, true
	}
	return 0, false
}

// reads reports whether the call is read-only.
func (o *Op) reads() bool { return o.Unfinished != nil || o.History != nil }

// won reports whether the call was granted an attempt.
func (o *Op) won() bool {
	return o.Claim != nil && o.Class == Answered && o.Claimed.Verdict == store.VerdictWon
}

// byCall orders calls by start time, then by return time. Use it with a stable sort, so that ties
// keep their recorded order.
func byCall(a, b *Op) int {
	return cmp.Or(cmp.Compare(a.Call, b.Call), cmp.Compare(a.Return, b.Return))
}

// with returns a history of the same store with other calls.
func (h *History) with(ops []*Op) *History { return &History{About: h.About, Kind: h.Kind, Ops: ops} }

// inOrder returns a sorted copy of h.Ops.
func (h *History) inOrder() []*Op { return slices.SortedStableFunc(slices.Values(h.Ops), byCall) }

// byJob groups the calls by job, in call order. A recall of several jobs appears under each job,
// reduced to that job's runs. A recall of all jobs is omitted, because it may list jobs that the
// history does not cover.
func (h *History) byJob() map[string][]*Op {
	ops := map[string][]*Op{}
	for _, o := range h.inOrder() {
		for _, job := range o.Jobs() {
			ops[job] = append(ops[job], o.about(job))
		}
	}
	return ops
}

// about returns the call reduced to the part that concerns job.
func (o *Op) about(job string) *Op {
	if o.Unfinished == nil || len(o.Unfinished.Jobs) < 2 {
		return o
	}

	c := *o
	c.Unfinished = &store.UnfinishedRequest{Jobs: []string{job}}
	c.Listed.Runs = slices.DeleteFunc(slices.Clone(o.Listed.Runs), func(r store.UnfinishedRun) bool { return r.Job != job })
	return &c
}

func slotsOf(ops []*Op) []int64 {
	var slots []int64
	for _, o := range ops {
		if slot, hasSlot := o.Slot(); hasSlot {
			slots = append(slots, slot)
		}
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

// where returns the calls for which matches is true, in their original order.
func where(ops []*Op, matches func(*Op) bool) []*Op {
	return slices.DeleteFunc(slices.Clone(ops), func(o *Op) bool { return !matches(o) })
}

func isClaim(o *Op) bool { return o.Claim != nil }

// minHistorySize returns the smallest HistorySize that any claim requested.
func minHistorySize(ops []*Op) int {
	size := store.MaxHistory
	for _, o := range where(ops, isClaim) {
		size = min(size, o.Claim.HistorySize)
	}
	return size
}

// clockLead estimates the store's clock minus the history's clock, in milliseconds, as the maximum
// of Now minus Return over all answers.
func clockLead(ops []*Op) int64 {
	lead := int64(math.MinInt64 / 2)
	for _, o := range ops {
		if now := o.Now(); now != 0 {
			lead = max(lead, now-o.Return.Milliseconds())
		}
	}
	return lead
}

// mapSlice returns the results of applying f to each element, or nil if all is empty.
func mapSlice[A, B any](all []A, f func(A) B) (results []B) {
	for _, a := range all {
		results = append(results, f(a))
	}
	return results
}
