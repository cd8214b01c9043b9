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

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
)

// call makes one store call, bounded by ctx and Suite.CallLimit, and records it in the trace. It
// ends the check if the call does not return in time or if its response is malformed.
func call[Q, A any](ctx context.Context, c *Client, do func(context.Context, Q) (A, error), req Q) (A, Span, error) {
	r := c.run
	request := any(req)
	verb, required := r.verbOf(request)
	if why := r.suite.hung.reason(verb); why != "" {
		r.abortTimedOut("%s through %s was not sent: %s", show(request), c.name, why)
	}

	callCtx, cancel := context.WithTimeoutCause(ctx, r.suite.CallLimit, errCallLimit)
	defer cancel()
	span := Span{Called: time.Now()}
	r.trace.recordStart(verb, span.Called)
	a, err := callBounded(callCtx, func() (A, error) { return do(callCtx, req) })
	span.Returned = time.Now()
	outcome := cmp.Or[any](err, a)
	r.trace.recordReturn(verb, tracedCall{Span: span, process: c.name, request: request, outcome: outcome})
	r.drift.record(span, outcome)

	// Three deadlines can end a call: that of the whole check (r.ctx), one that the check chose for
	// this call (ctx), and Suite.CallLimit. Reaching the second is expected, and does not end the check.
	// Neither does the subject's own timeout, after Run.Outwait.
	expectsTimeout := isDone(ctx) || ctx.Value(outwaitKey{}) != nil
	switch {
	case errors.Is(err, errHang):
		if !isDone(ctx) {
			r.suite.hung.recordTimeout(verb, span)
		}
		r.abortTimedOut("%s through %s: %v%s", show(request), c.name, err, r.trace.progress(verb))
	case errors.Is(err, errPanic), transient.Crashed(err) && r.hitTimeLimit(ctx, err):
		r.end(Error, crash, fmt.Sprintf("%s through %s: %v", show(request), c.name, err))
		runtime.Goexit()
	case err != nil && isDone(r.ctx): // the check ran out of time
		<-r.ctx.Done() // its timer may not have fired yet
		r.abortTimedOut("%v, in %s through %s: %v%s", context.Cause(r.ctx), show(request), c.name, err, r.trace.progress(verb))
	case errors.Is(err, context.DeadlineExceeded) && !expectsTimeout:
		r.suite.hung.recordTimeout(verb, span)
		abort := r.abortTimedOut
		if r.trace.responded(verb) { // the subject may only be slow, so the check is worth retrying alone
			abort = r.Inconclusive
		}
		abort("%s through %s got no response in %v: %v%s", show(request), c.name, span.took(), err, r.trace.progress(verb))
	case err == nil || !isDone(ctx): // an error that arrives in time counts as a response
		r.suite.hung.recordResponse(verb)
	}

	if required && errors.Is(err, store.ErrUnsupported) {
		r.Blame(strings.ToUpper(verb[:1]) + verb[1:] + " is not implemented yet: the plugin returned store.ErrUnsupported, " +
			"as storekit.Unimplemented does for every method that the backend does not define")
	}
	if fault := checkAnswer(request, outcome, r.Leases()); fault != "" {
		r.Blame(malformed)
		r.Fatalf("%s returned a malformed response: %s", c.name, fault)
	}

	// Let Run.Unexpected repeat the call, to find out whether the error persists.
	if transient.Is(err) {
		repeat := func() error {
			_, _, err := call(r.ctx, c, do, req)
			return err
		}
		err = &repeatableError{error: err, repeat: repeat}
	}
	return a, span, err
}

// hitTimeLimit reports whether the check's context has ended, or err is a timeout that the caller's
// own ctx did not cause.
func (r *Run) hitTimeLimit(ctx context.Context, err error) bool {
	if isDone(r.ctx) {
		return true
	}
	return errors.Is(err, context.DeadlineExceeded) && !isDone(ctx)
}

// malformed is the cause of a failure that checkAnswer found.
const malformed = "the response is malformed, regardless of the rule that this check tests"

// verbOf returns the name of the request's verb and reports whether the subject must implement it.
func (r *Run) verbOf(request any) (verb string, required bool) {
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
	case store.GetControlRequest:
		return "read of control records", false
	case store.PutControlRequest:
		return "write of control records", false
	case store.PruneRequest:
		return "prune", false
	}
	return "describe", false
}

// isDone reports whether ctx is cancelled or its deadline has passed. It compares the deadline
// directly, because on an overloaded machine the plugin's "deadline exceeded" can arrive before the
// timer of ctx has fired.
func isDone(ctx context.Context) bool {
	if ctx.Err() != nil {
		return true
	}
	deadline, limited := ctx.Deadline()
	return limited && !time.Now().Before(deadline)
}

// errCallLimit is the cancellation cause of a call that exceeded Suite.CallLimit.
var errCallLimit = errors.New("the call exceeded the suite's time limit for one call")

// keptCalls is how many calls a failure shows.
const keptCalls = 14

// trace records the most recent calls of a check. It is safe for concurrent use.
type trace struct {
	mu    sync.Mutex
	calls []tracedCall // the last keptCalls calls
	n     int          // total number of calls that returned
	paces map[string]*verbStats
}

// tracedCall is a call that has returned. It is formatted only if the check fails.
type tracedCall struct {
	Span
	process          string
	request, outcome any // outcome is the response or the error
}

// verbStats counts and times the calls of one verb.
type verbStats struct {
	made, answered int
	first, last    time.Time // start of the first call, and time of the last response
	slowest        time.Duration
}

func (t *trace) recordStart(verb string, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.paces[verb] == nil {
		t.paces[verb] = &verbStats{first: at}
	}
	t.paces[verb].made++
}

func (t *trace) recordReturn(verb string, c tracedCall) {
	t.mu.Lock()
	defer t.mu.Unlock()

	dropped := max(0, len(t.calls)+1-keptCalls)
	t.calls = append(t.calls[dropped:], c)
	t.n++
	if _, failed := c.outcome.(error); !failed {
		stats := t.paces[verb]
		stats.answered++
		stats.last = c.Returned
		stats.slowest = max(stats.slowest, c.Returned.Sub(c.Called))
	}
}

// hungVerbs tracks the verbs to which the subject no longer responds, so that later checks do not
// each wait for Suite.CallLimit. A single timeout proves little, because the previous check may
// have left a lock behind. A verb is considered hung when a second call, started after the first
// timed out, also times out with no response in between. A hung verb is not called again. hungVerbs
// is safe for concurrent use.
type hungVerbs struct {
	mu       sync.Mutex
	timedOut map[string]Span   // by verb, the first call that timed out since the last response
	why      map[string]string // by hung verb, the explanation
}

// recordResponse records that a call of the verb returned in time.
func (h *hungVerbs) recordResponse(verb string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.timedOut, verb)
}

// recordTimeout records that a call of the verb exceeded Suite.CallLimit.
func (h *hungVerbs) recordTimeout(verb string, span Span) {
	h.mu.Lock()
	defer h.mu.Unlock()

	first, ok := h.timedOut[verb]
	switch {
	case !ok:
		if h.timedOut == nil {
			h.timedOut = map[string]Span{}
			h.why = map[string]string{}
		}
		h.timedOut[verb] = span
	case h.why[verb] == "" && !span.Called.Before(first.Returned):
		h.why[verb] = fmt.Sprintf("the plugin no longer responds to %s calls: "+
			"one timed out after %v, and a later one after %v",
			verb, first.took(), span.took())
	}
}

// reason explains why the verb is considered hung. It returns "" if the verb is not hung.
func (h *hungVerbs) reason(verb string) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.why[verb]
}

func (s Span) took() string { return Wait(s.Returned.Sub(s.Called)) }

// grace is how long a call may take to return after its context has ended.
const grace = 2 * time.Second

// errHang reports that a call ignored the end of its context.
var errHang = errors.New("the call has not returned, although its context ended")

// errPanic reports that a call panicked in this process.
var errPanic = errors.New("the call panicked")

// callBounded calls f and returns at most grace after ctx ends, even if f blocks. A panic in f is
// returned as an error. After errHang, the goroutine that runs f is abandoned.
func callBounded[A any](ctx context.Context, f func() (A, error)) (A, error) {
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

// checkAnswer validates the invariants that every response must satisfy, regardless of earlier
// calls. Like the check functions below, it returns a description of the violation, or "".
func checkAnswer(request, answer any, leases bool) string {
	switch a := answer.(type) {
	case store.ClaimAnswer:
		if rule := checkClaimed(request.(store.ClaimRequest), a, leases); rule != "" {
			return rule + "; got " + show(a)
		}
	case store.UnfinishedAnswer:
		return checkListed(a)
	case store.HistoryAnswer:
		return checkPage(request.(store.HistoryRequest), a)
	case store.JobsAnswer:
		return checkJobs(a)
	case store.GetControlAnswer:
		return checkControlRead(request.(store.GetControlRequest), a)
	case store.PutControlAnswer:
		return checkControlWrite(request.(store.PutControlRequest), a)
	case store.PruneAnswer:
		return checkPrune(request.(store.PruneRequest), a)
	}
	return ""
}

func checkClaimed(q store.ClaimRequest, a store.ClaimAnswer, leases bool) string {
	if rule := checkVerdictFields(q, a, leases); rule != "" {
		return rule
	}
	if a.Now < 0 {
		return fmt.Sprintf("Now must not be negative, but is %d", a.Now)
	}

	v := a.Verdict
	needsLeases := v == store.VerdictRunning || v == store.VerdictOverlap || v == store.VerdictExhausted
	if needsLeases && !leases {
		return "a claim-only backend must not return running, overlap or exhausted"
	}
	return ""
}

// checkVerdictFields validates the verdict of a, and the fields that the verdict requires.
func checkVerdictFields(q store.ClaimRequest, a store.ClaimAnswer, leases bool) string {
	v := a.Verdict
	if v < store.VerdictWon || v > store.VerdictEarly {
		return fmt.Sprintf("verdict %d is not defined by the protocol", v)
	}

	switch v {
	case store.VerdictWon:
		hasValidLease := a.Left >= 0 && a.Left <= store.MaxLease
		if a.Attempt < 1 || a.Token < 0 || !hasValidLease {
			return fmt.Sprintf("the verdict won requires Attempt >= 1, Token >= 0 and Left between 0 and %v", store.MaxLease)
		}
	case store.VerdictRunning:
		lacksHolder := a.Left > 0 && a.Holder == ""
		if a.Attempt < 0 || a.Left < 0 || lacksHolder {
			return "the verdict running requires Attempt >= 0, Left >= 0 and, for a live lease, a Holder"
		}
	case store.VerdictOverlap:
		isRequestedSlot := a.Slot == q.Slot
		if isRequestedSlot != a.Paused || a.Holder == "" || a.Left < 0 {
			return "the verdict overlap requires a Holder, Left >= 0, and either another Slot or Paused with the requested Slot"
		}
	case store.VerdictFinished:
		isStillHeld := leases && a.Status == store.StatusRunning
		if a.Status > store.StatusInterrupted || isStillHeld {
			return "the verdict finished requires the Status with which the run ended, or no Status"
		}
	case store.VerdictSuperseded:
		if a.Slot <= q.Slot {
			return "the verdict superseded requires a Slot that is newer than the requested slot"
		}
	case store.VerdictExhausted:
		if a.Attempt < 1 {
			return "the verdict exhausted requires the number of counted attempts in Attempt"
		}
	case store.VerdictLate, store.VerdictEarly:
		if a.By <= 0 {
			return "the verdict " + v.String() + " requires By > 0"
		}
	}
	return ""
}

func checkListed(a store.UnfinishedAnswer) string {
	for i, r := range a.Runs {
		hasNames := r.Job != "" && r.Holder != ""
		hasValidCounts := r.Attempt >= 1 && r.Counted >= 0 && r.Counted <= r.Attempt
		hasValidTimes := r.Left >= 0 && r.Newest >= r.Slot

		switch {
		case !hasNames || !hasValidCounts || !hasValidTimes:
			return fmt.Sprintf("unfinished run %s: "+
				"want a Job, a Holder, Attempt >= 1, Counted between 0 and Attempt, Left >= 0 and Newest >= Slot; got %+v",
				showRun(r.Job, r.Slot), r)
		case !r.Open && r.Left != 0:
			return fmt.Sprintf("unfinished run %s was handed over: want no remaining lease, got %v",
				showRun(r.Job, r.Slot), r.Left)
		case i > 0 && !sortsBefore(a.Runs[i-1], r):
			return fmt.Sprintf("unfinished runs must be sorted by job and slot, without duplicates; got %s after %s",
				showRun(r.Job, r.Slot), showRun(a.Runs[i-1].Job, a.Runs[i-1].Slot))
		}
	}
	return ""
}

// sortsBefore reports whether a precedes b by job, and then by slot.
func sortsBefore(a, b store.UnfinishedRun) bool {
	if a.Job != b.Job {
		return a.Job < b.Job
	}
	return a.Slot < b.Slot
}

func checkPage(q store.HistoryRequest, a store.HistoryAnswer) string {
	if len(a.Attempts) > q.Limit {
		return fmt.Sprintf("a history page must respect its limit: want at most %d attempts, got %d", q.Limit, len(a.Attempts))
	}

	for i, attempt := range a.Attempts {
		hasValidStatus := attempt.Status >= store.StatusRunning && attempt.Status <= store.StatusInterrupted
		hasEnded := attempt.EndedAt != 0 || attempt.HandedOver

		switch {
		case attempt.Attempt < 1 || !hasValidStatus || attempt.Token < 0:
			return fmt.Sprintf("an attempt in the history requires Attempt >= 1, a valid Status and Token >= 0; got %+v", attempt)
		case attempt.Status == store.StatusRunning && hasEnded, attempt.HandedOver && attempt.Status != store.StatusInterrupted:
			return fmt.Sprintf("a running attempt must have no end time, "+
				"and a handed-over attempt must have status interrupted; got %+v",
				attempt)
		case i > 0 && !newer(a.Attempts[i-1], attempt):
			return fmt.Sprintf("history must be sorted newest first, by slot and attempt; got %d/%d after %d/%d",
				attempt.Slot, attempt.Attempt, a.Attempts[i-1].Slot, a.Attempts[i-1].Attempt)
		}
	}
	return ""
}

func newer(a, b store.Attempt) bool {
	if a.Slot != b.Slot {
		return a.Slot > b.Slot
	}
	return a.Attempt > b.Attempt
}

// checkJobs validates the invariants of a response to a recall of jobs.
func checkJobs(a store.JobsAnswer) string {
	for i, j := range a.Jobs {
		hasRunData := j.Newest != 0 || j.Unfinished || j.Last != (store.Attempt{})
		switch {
		case j.Job == "":
			return fmt.Sprintf("a recalled job must have a name; got %+v", j)
		case !j.Granted && hasRunData:
			return fmt.Sprintf("job %s was never granted, so it must have no slot, attempt or unfinished run; got %+v",
				shortJobName(j.Job), j)
		case i > 0 && a.Jobs[i-1].Job >= j.Job:
			return fmt.Sprintf("jobs must be sorted by name, without duplicates; got %s after %s",
				shortJobName(j.Job), shortJobName(a.Jobs[i-1].Job))
		}
	}
	return ""
}
