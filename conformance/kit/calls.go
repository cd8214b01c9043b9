package kit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/transient"
	"github.com/anarchon-go/anarchon/core/store"
)

// call makes one call of a check, within ctx and the time that a call may take. It writes the
// call down, and ends the check if there is no answer in time, or one that no store may give.
func call[Q, A any](ctx context.Context, c *Client, do func(context.Context, Q) (A, error), req Q) (A, Span, error) {
	r, request := c.run, any(req)
	verb, needed := r.verbOf(request)
	if why := r.suite.silence.of(verb); why != "" {
		r.Inconclusive("%s through %s was not made: %s", show(request), c.name, why)
	}
	bound, cancel := context.WithTimeoutCause(ctx, r.suite.CallLimit, errCallLimit)
	defer cancel()
	span := Span{Called: time.Now()}
	r.trace.makes(verb, span.Called)
	a, err := bounded(bound, func() (A, error) { return do(bound, req) })
	span.Returned = time.Now()
	outcome := cmp.Or[any](err, a)
	r.trace.returned(verb, traced{span, c.name, request, outcome})

	switch {
	case errors.Is(err, errHang):
		if !over(ctx) {
			r.suite.silence.unheard(verb, span)
		}
		r.unanswered("%s through %s: %v%s", show(request), c.name, err, r.trace.pace(verb))
	case errors.Is(err, errPanic), transient.Crashed(err) && (over(r.ctx) || errors.Is(err, context.DeadlineExceeded) && !over(ctx)):
		r.end(Error, crash, fmt.Sprintf("%s through %s: %v", show(request), c.name, err))
		runtime.Goexit()
	case err != nil && over(r.ctx):
		<-r.ctx.Done() // its timer may not have fired yet
		r.unanswered("%v, in %s through %s: %v%s", context.Cause(r.ctx), show(request), c.name, err, r.trace.pace(verb))
	case errors.Is(err, context.DeadlineExceeded) && !over(ctx):
		r.suite.silence.unheard(verb, span)
		r.unanswered("%s through %s was not answered in %v: %v%s", show(request), c.name, span.took(), err, r.trace.pace(verb))
	case err == nil || !over(ctx): // an error in time is an answer
		r.suite.silence.heard(verb)
	}
	if needed && errors.Is(err, store.ErrUnsupported) {
		r.Blame(strings.ToUpper(verb[:1]) + verb[1:] + " is not implemented yet: the plugin answers that it does not have this verb (storekit.Unimplemented does, for all that a backend has not written)")
	}
	if fault := checkAnswer(request, outcome, r.Leases()); fault != "" {
		r.Blame("the answer is wrong by itself, whatever this check is about")
		r.Fatalf("an answer of %s that no store may give: %s", c.name, fault)
	}
	return a, span, err
}

// verbOf names the verb of a request, and says whether the subject must serve it.
func (r *Run) verbOf(request any) (verb string, needed bool) {
	switch q := request.(type) {
	case store.ClaimRequest:
		return "claim", true
	case store.HeartbeatRequest:
		return "heartbeat", r.Leases()
	case store.FinishRequest:
		return "finish", r.Leases() || q.Outcome != store.OutcomeReleased
	case store.UnfinishedRequest:
		return "unfinished", r.Leases()
	case store.HistoryRequest:
		return "history", r.Leases() || r.Description().History
	case store.JobsRequest:
		return "recall of jobs", false
	case store.PauseRequest:
		return "pause", false
	}
	return "describe", false
}

// over reports whether the caller's own context ended the call. On a machine that is
// overloaded the answer "deadline exceeded" of the other side may be here before the
// timer of the context has fired.
func over(ctx context.Context) bool {
	deadline, limited := ctx.Deadline()
	return ctx.Err() != nil || limited && !time.Now().Before(deadline)
}

// errCallLimit says that a call took longer than any call may.
var errCallLimit = errors.New("the call took longer than any call may")

// keptCalls is how many calls a failure shows.
const keptCalls = 14

// trace remembers the last calls of a check. It is safe for concurrent use.
type trace struct {
	mu    sync.Mutex
	calls []traced // the last ones
	n     int      // calls seen
	paces map[string]*pace
}

// traced is a call that has returned. It is put into words only if the check fails.
type traced struct {
	Span
	process          string
	request, outcome any // the answer, or the error
}

// pace is how fast the calls of one verb are answered.
type pace struct {
	made, answered int
	first, last    time.Time // when the first was made and the last answered
	slowest        time.Duration
}

func (t *trace) makes(verb string, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.paces[verb] == nil {
		t.paces[verb] = &pace{first: at}
	}
	t.paces[verb].made++
}

func (t *trace) returned(verb string, c traced) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.calls = append(t.calls[max(0, len(t.calls)+1-keptCalls):], c)
	t.n++
	if _, failed := c.outcome.(error); !failed {
		p := t.paces[verb]
		p.answered++
		p.last, p.slowest = c.Returned, max(p.slowest, c.Returned.Sub(c.Called))
	}
}

// silence knows the verbs that a subject does not answer any more, so that not every check
// waits for them as long as a call may take. One call without an answer proves little: a
// lock may have been left by the check before. If another one, made after the first was
// given up, is not answered either, and none was in between, the verb is not asked again.
// It is safe for concurrent use.
type silence struct {
	mu      sync.Mutex
	givenUp map[string]Span   // the first call of a verb since its last answer that had none
	why     map[string]string // of the verbs that are not asked again
}

// heard says that a call of the verb was answered.
func (s *silence) heard(verb string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.givenUp, verb)
}

// unheard says that one was not, for as long as any call may take.
func (s *silence) unheard(verb string, span Span) {
	s.mu.Lock()
	defer s.mu.Unlock()
	first, ok := s.givenUp[verb]
	switch {
	case !ok:
		if s.givenUp == nil {
			s.givenUp, s.why = map[string]Span{}, map[string]string{}
		}
		s.givenUp[verb] = span
	case s.why[verb] == "" && !span.Called.Before(first.Returned):
		s.why[verb] = fmt.Sprintf("no %s is answered any more: one was given up after %v, and another, made after that, after %v", verb, first.took(), span.took())
	}
}

// of says why the verb is not asked again, or "" if it is.
func (s *silence) of(verb string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.why[verb]
}

func (s Span) took() string { return Wait(s.Returned.Sub(s.Called)) }

// grace is what a call gets, after its context has ended, to return by itself.
const grace = 2 * time.Second

// errHang says that a call ignored the end of its context.
var errHang = errors.New("the call has not returned, although its context ended")

// errPanic says that a call panicked in this process.
var errPanic = errors.New("the call panicked")

// bounded calls f and returns within grace of the end of ctx, whatever f does. A
// panic of f becomes an error. After errHang the call is left behind.
func bounded[A any](ctx context.Context, f func() (A, error)) (A, error) {
	ch := make(chan store.Result[A], 1)
	go func() {
		var res store.Result[A]
		defer func() {
			if p := recover(); p != nil {
				res.Err = fmt.Errorf("%w: %v\n%s", errPanic, p, debug.Stack())
			}
			ch <- res
		}()
		res.Answer, res.Err = f()
	}()

	select {
	case res := <-ch:
		return res.Answer, res.Err
	case <-ctx.Done():
	}
	select {
	case res := <-ch:
		return res.Answer, res.Err
	case <-time.After(grace):
		var none A
		return none, fmt.Errorf("%w %v ago: %w", errHang, grace, context.Cause(ctx))
	}
}

// checkAnswer holds an answer against what is true of every one, whatever was asked before. It
// returns what is wrong, or "", and so do the functions below.
func checkAnswer(request, answer any, leases bool) string {
	switch a := answer.(type) {
	case store.ClaimAnswer:
		if rule := checkClaimed(request.(store.ClaimRequest), a, leases); rule != "" {
			return rule + "; it says " + show(a)
		}
	case store.UnfinishedAnswer:
		return checkListed(a)
	case store.HistoryAnswer:
		return checkPage(request.(store.HistoryRequest), a)
	case store.JobsAnswer:
		return checkJobs(a)
	}
	return ""
}

func checkClaimed(q store.ClaimRequest, a store.ClaimAnswer, leases bool) string {
	switch v := a.Verdict; {
	case v < store.VerdictWon || v > store.VerdictEarly:
		return fmt.Sprintf("verdict %d is none of the protocol's", v)
	case v == store.VerdictWon && (a.Attempt < 1 || a.Token < 0 || a.Left < 0 || a.Left > store.MaxLease):
		return fmt.Sprintf("won means an attempt from 1, a token that is not negative, and lease left from 0 to %v", store.MaxLease)
	case v == store.VerdictRunning && (a.Attempt < 0 || a.Left < 0 || a.Left > 0 && a.Holder == ""):
		return "running names the attempt and, of a live lease, the holder and what is left"
	case v == store.VerdictOverlap && ((a.Slot == q.Slot) != a.Paused || a.Holder == "" || a.Left < 0):
		return "overlap names another slot, its holder and its lease left, or a pause and the slot that was asked for"
	case v == store.VerdictFinished && (a.Status > store.StatusInterrupted || leases && a.Status == store.StatusRunning):
		return "finished says how the run ended, or nothing"
	case v == store.VerdictSuperseded && a.Slot <= q.Slot:
		return "superseded names a newer slot"
	case v == store.VerdictExhausted && a.Attempt < 1:
		return "exhausted says how many attempts counted"
	case (v == store.VerdictLate || v == store.VerdictEarly) && a.By <= 0:
		return v.String() + " says by how much"
	case a.Now < 0:
		return fmt.Sprintf("its now is %d", a.Now)
	case !leases && (v == store.VerdictRunning || v == store.VerdictOverlap || v == store.VerdictExhausted):
		return "a claim-only store answered what only a lease store can"
	}
	return ""
}

func checkListed(a store.UnfinishedAnswer) string {
	for i, r := range a.Runs {
		switch {
		case r.Attempt < 1 || r.Counted < 0 || r.Counted > r.Attempt || r.Left < 0 || r.Newest < r.Slot || r.Job == "" || r.Holder == "":
			return fmt.Sprintf("unfinished run %s: job, holder and attempt must be there, counted from 0 to the attempt, left not negative, newest not below the slot; it says %+v", showRun(r.Job, r.Slot), r)
		case !r.Open && r.Left != 0:
			return fmt.Sprintf("unfinished run %s was handed over, so no lease is left; it says %v", showRun(r.Job, r.Slot), r.Left)
		case i > 0 && (a.Runs[i-1].Job > r.Job || a.Runs[i-1].Job == r.Job && a.Runs[i-1].Slot >= r.Slot):
			return fmt.Sprintf("unfinished runs come by job and slot, each once; %s comes after %s", showRun(r.Job, r.Slot), showRun(a.Runs[i-1].Job, a.Runs[i-1].Slot))
		}
	}
	return ""
}

func checkPage(q store.HistoryRequest, a store.HistoryAnswer) string {
	if len(a.Attempts) > q.Limit {
		return fmt.Sprintf("a page of %d attempts was asked for; it has %d", q.Limit, len(a.Attempts))
	}
	for i, t := range a.Attempts {
		switch {
		case t.Attempt < 1 || t.Status < store.StatusRunning || t.Status > store.StatusInterrupted || t.Token < 0:
			return fmt.Sprintf("an attempt of the history is %+v", t)
		case t.Status == store.StatusRunning && (t.EndedAt != 0 || t.HandedOver), t.HandedOver && t.Status != store.StatusInterrupted:
			return fmt.Sprintf("an attempt that is running has no end, and one handed over reads interrupted; it says %+v", t)
		case i > 0 && !newer(a.Attempts[i-1], t):
			return fmt.Sprintf("history comes newest first, by slot and attempt; %d/%d comes after %d/%d", t.Slot, t.Attempt, a.Attempts[i-1].Slot, a.Attempts[i-1].Attempt)
		}
	}
	return ""
}

func newer(a, b store.Attempt) bool {
	return a.Slot > b.Slot || a.Slot == b.Slot && a.Attempt > b.Attempt
}

// checkJobs is what holds of every recall of jobs.
func checkJobs(a store.JobsAnswer) string {
	for i, j := range a.Jobs {
		switch {
		case j.Job == "":
			return fmt.Sprintf("a job without a name: %+v", j)
		case !j.Granted && (j.Newest != 0 || j.Unfinished || j.Last != (store.Attempt{})):
			return fmt.Sprintf("job %s was never granted, and has a slot: %+v", jobEnd(j.Job), j)
		case i > 0 && a.Jobs[i-1].Job >= j.Job:
			return fmt.Sprintf("jobs come by name, each once; %s comes after %s", jobEnd(j.Job), jobEnd(a.Jobs[i-1].Job))
		}
	}
	return ""
}
