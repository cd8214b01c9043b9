package kit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
)

// Run is one execution of a check. It provides the check's resources and collects its result. Its
// methods are safe for concurrent use, but only the check's own goroutine and those started by
// [Run.Parallel] may end the check.
type Run struct {
	ctx   context.Context
	suite *Suite
	check Check
	trace trace
	drift clockDrift
	tag   string // makes job names and namespaces unique to this execution

	mu     sync.Mutex
	rand   *rand.Rand
	result Result    // Outcome is 0 while undecided
	weight weight    // of the finding that result holds
	shown  bool      // result.Reason already lists the relevant calls
	pooled []Process // returned to the pool when the check ends
	opened int       // number of processes from Open, used to name them
	own    []Process // closed when the check ends
	undo   []func()  // run in reverse order before the processes are closed

	storeErrors []string // candidates for Result.StoreError, at most one per goroutine
}

// Context returns a context that ends at the check's time limit.
func (r *Run) Context() context.Context { return r.ctx }

// Description returns the subject's description of itself.
func (r *Run) Description() store.Description { return r.suite.description }

// Leases reports whether the subject is a lease backend.
func (r *Run) Leases() bool { return r.suite.description.Kind == store.KindLease }

// Lease returns the short lease, for attempts whose lease must expire during the check.
func (r *Run) Lease() time.Duration { return r.suite.Lease }

// Age returns how long a check waits before testing that the store still remembers a run.
func (r *Run) Age() time.Duration { return r.suite.Age }

// Job returns a job name that no other check and no other run uses.
func (r *Run) Job(name string) string {
	return fmt.Sprintf("%s %s %s", r.check.ID, r.tag, name)
}

// Namespace returns a namespace that no other check and no other run uses, of
// lower case letters, digits and underscores.
func (r *Run) Namespace(name string) string {
	return fmt.Sprintf("conf_%s_%s", r.tag, name)
}

// Slot returns the i-th slot, in Unix milliseconds. Slots are whole seconds in the past, within the
// bounds of the requests from [Run.Ask].
func (r *Run) Slot(i int) int64 { return r.suite.base + int64(i)*1000 }

// Long is the lease for attempts whose lease must not expire during a check.
const Long = 10 * time.Minute

// Ask returns a claim request for the first attempt of the job's i-th slot ([Run.Slot]) by the
// named instance. The request has a new claim id, a [Long] lease, OverlapSkip, MaxAttempts 3,
// HistorySize 100, and bounds wide enough that it is never late or early.
func (r *Run) Ask(job string, i int, instance string) store.ClaimRequest {
	return store.ClaimRequest{
		Job:         job,
		Slot:        r.Slot(i),
		ID:          store.NewClaimID(),
		Instance:    instance,
		Reason:      store.ReasonScheduled,
		Lease:       Long,
		MaxEarly:    30 * 24 * time.Hour,
		MaxLate:     30 * 24 * time.Hour,
		Overlap:     store.OverlapSkip,
		MaxAttempts: 3,
		HistorySize: 100,
	}
}

// IntN returns a random number in [0, n). The seed reproduces the sequence if the check calls IntN
// from a single goroutine.
func (r *Run) IntN(n int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rand.IntN(n)
}

// Open opens n independent processes onto the store.
func (r *Run) Open(n int) []*Client {
	procs, err := r.suite.pool.take(r.ctx, n)
	r.must(err, "opening %d processes", n)

	r.mu.Lock()
	defer r.mu.Unlock()
	r.pooled = append(r.pooled, procs...)
	clients := make([]*Client, n)
	for i, p := range procs {
		r.opened++
		clients[i] = &Client{run: r, process: p, name: fmt.Sprintf("p%d", r.opened)}
	}
	return clients
}

// OpenNamespace opens a process in a namespace of its own. It fails with
// [ErrNoNamespace] where the subject has none.
func (r *Run) OpenNamespace(namespace string) (*Client, error) {
	c, err := r.TryOpenNamespace(namespace)
	if !errors.Is(err, ErrNoNamespace) {
		r.must(err, "opening a process in namespace %q", namespace)
	}
	return c, err
}

// TryOpenNamespace is like OpenNamespace, but returns the error if the subject rejects the name.
func (r *Run) TryOpenNamespace(namespace string) (*Client, error) {
	return r.adopt(namespace)(open(r.ctx, r.suite.Subject, namespace))
}

// adopt returns a function that wraps a newly opened process in a Client. The process is private to
// the check and is closed when the check ends.
func (r *Run) adopt(name string) func(Process, error) (*Client, error) {
	return func(p Process, err error) (*Client, error) {
		if err != nil && isDone(r.ctx) { // the check must not mistake a timeout for a refusal
			r.abortTimedOut("the check ran out of time while it opened a process: %v", err)
		}
		if err != nil {
			return nil, err
		}

		r.mu.Lock()
		defer r.mu.Unlock()
		r.own = append(r.own, p)
		return &Client{run: r, process: p, name: name}, nil
	}
}

// Parallel calls f(0) to f(n-1) in goroutines that start simultaneously, and waits for all of them.
// If one of them ended the check, Parallel does not return.
func (r *Run) Parallel(n int, f func(i int)) {
	var wg sync.WaitGroup
	start := make(chan struct{})
	for i := range n {
		wg.Go(func() {
			defer r.endIfPanicked()
			<-start
			f(i)
		})
	}
	close(start)
	wg.Wait()

	r.mu.Lock()
	hasEnded := r.result.Outcome != 0
	r.mu.Unlock()
	if hasEnded {
		runtime.Goexit()
	}
}

// endIfPanicked is deferred by each goroutine of a check.
func (r *Run) endIfPanicked() {
	if p := recover(); p != nil {
		r.end(Error, crash, fmt.Sprintf("the check panicked: %v\n%s", p, debug.Stack()))
	}
}

// Sleep waits for d. It ends the check if the check's time limit expires first.
func (r *Run) Sleep(d time.Duration) {
	if err := wait.For(r.ctx, d); err != nil {
		r.Inconclusive("%v", err)
	}
}

// SleepUntil is like Sleep, but waits until the local time t.
func (r *Run) SleepUntil(t time.Time) { r.Sleep(time.Until(t)) }

// Figure adds a measured value to the report.
func (r *Run) Figure(name, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Figures = append(r.result.Figures, Figure{Name: name, Value: fmt.Sprintf(format, args...)})
}

// Remembered records for the certificate that the store still remembered a slot d after its grant.
func (r *Run) Remembered(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Remembered = max(r.result.Remembered, d)
}

// Advise records a remark about something that is not a violation, such as a low speed. The remark
// is a figure that the summary of the run also prints.
func (r *Run) Advise(format string, args ...any) { r.Figure(adviceFigure, format, args...) }

// Fatalf ends the check: the subject broke the rule. The violation replaces an inconclusive
// result of another goroutine, and it counts even after the check's limit.
func (r *Run) Fatalf(format string, args ...any) {
	r.end(Fail, violation, fmt.Sprintf(format, args...))
	runtime.Goexit()
}

// Violated records that the subject broke the promise with the given id, which is then the only one
// that reports cite. The reason must list the relevant calls. Unlike [Run.Fatalf], Violated returns,
// and replaces any earlier finding, so that the check can search for a simpler example.
func (r *Run) Violated(id, reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.weight = violation
	r.shown = true
	r.result.Outcome = Fail
	r.result.Broken = id
	r.result.Reason = reason
	r.result.Inconclusive = false
}

// isStoreError reports whether err is neither a timeout, a crash, nor the plugin's rejection of a request.
func isStoreError(err error) bool {
	return !transient.Final(err) && !transient.Timeout(err) && !errors.Is(err, store.ErrUnsupported)
}

// recordStoreError records the error with which the caller is about to end the check, if it is the store's.
func (r *Run) recordStoreError(err error) {
	if !isStoreError(err) {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.storeErrors = append(r.storeErrors, err.Error())
}

// Overdue ends the check because the subject missed a deadline or stayed unavailable. The
// outcome is [Fail], and the result is marked [Result.Inconclusive], because a slow machine
// can have the same effect on a correct subject.
func (r *Run) Overdue(format string, args ...any) {
	r.end(Fail, transientFailure, fmt.Sprintf(format, args...))
	runtime.Goexit()
}

// Unexpected ends the check because a call had the wrong result; err is the call's error, and
// may be nil. Unexpected is [Run.Overdue] if err is a timeout or reports that the store is
// unavailable, and [Run.Fatalf] otherwise. If a request was not applied for an unknown reason,
// Unexpected repeats it, and is [Run.Fatalf] if it keeps failing.
func (r *Run) Unexpected(err error, format string, args ...any) {
	if r.repeats(err) {
		r.recordStoreError(err)
		r.Fatalf("%s%s", fmt.Sprintf(format, args...), persisted)
	}
	if transient.Is(err) {
		r.Overdue(format, args...)
	}
	r.Fatalf(format, args...)
}

// Inconclusive ends the check with the outcome [Error], because it could not create or observe the
// situation that it tests. That is no evidence against the subject.
func (r *Run) Inconclusive(format string, args ...any) {
	r.mu.Lock()
	if r.result.Outcome == 0 && r.ctx.Err() == nil {
		r.result.Disturbed = true
	}
	r.mu.Unlock()

	r.abortTimedOut(format, args...)
}

// must ends the check as an error if a step that the check depends on failed. The result is
// inconclusive unless the subject crashed or rejected the step as invalid.
func (r *Run) must(err error, doing string, args ...any) {
	if err == nil {
		return
	}

	reason := fmt.Sprintf("%s: %v", fmt.Sprintf(doing, args...), err)
	if errors.Is(err, errPanic) || transient.Final(err) {
		r.end(Error, crash, reason)
		runtime.Goexit()
	}

	r.recordStoreError(err)
	r.Inconclusive("%s", reason)
}

// abortTimedOut ends the check like Inconclusive but does not set Result.Disturbed. It is for a
// subject that did not respond, which a retry would not change.
func (r *Run) abortTimedOut(format string, args ...any) {
	r.end(Error, transientFailure, fmt.Sprintf(format, args...))
	runtime.Goexit()
}

// ShowsCalls declares that the next failure message lists the relevant calls itself. The result
// then omits the usual list of the most recent calls.
func (r *Run) ShowsCalls() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.shown = true
}

// Blame sets the likely cause, which a failure shows instead of [Check.Causes]. The first non-empty
// cause is kept, because later symptoms may follow from it.
func (r *Run) Blame(cause string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Cause = cmp.Or(r.result.Cause, cause)
}

// weight orders the findings of a check, so that a timeout cannot hide a violation.
type weight uint8

const (
	noFinding        weight = iota + 1
	transientFailure        // a slow machine can be the cause
	crash                   // the check or the subject panicked, or cleanup failed
	violation               // the subject broke the rule
)

// end records a finding. The result is the first finding of the greatest weight.
func (r *Run) end(o Outcome, w weight, reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if w > r.weight {
		r.weight = w
		r.result.Outcome = o
		r.result.Reason = reason
		r.result.Inconclusive = w == transientFailure
	}
}

// atEnd registers f to be called when the check ends, before its processes are closed.
func (r *Run) atEnd(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.undo = append(r.undo, f)
}

// close runs the cleanups, releases the check's processes and returns the final result.
func (r *Run) close(startTime time.Time) Result {
	r.mu.Lock()
	undo := r.undo
	r.mu.Unlock()
	for _, f := range slices.Backward(undo) {
		f()
	}

	r.failIfCrashed()
	if r.ctx.Err() != nil { // a cancelled call may have been mistaken for a correct refusal
		r.end(Error, transientFailure, context.Cause(r.ctx).Error())
	}
	r.end(Pass, noFinding, "") // has no effect if the check already has an outcome

	r.mu.Lock()
	res := r.result
	shown := r.shown
	pooled := r.pooled
	toClose := r.own
	for _, text := range r.storeErrors {
		if strings.HasSuffix(strings.TrimSuffix(res.Reason, persisted), text) { // no other finding took precedence
			res.StoreError = text
		}
	}
	r.mu.Unlock()

	res.Took = time.Since(startTime)
	res.Disturbed = res.Disturbed && res.Outcome == Error && res.Inconclusive
	if res.Outcome == Fail {
		res.Cause = r.drift.explain(res)
	} else {
		res.Cause = ""
	}
	if res.Outcome.Bad() && !shown {
		res.Calls = r.trace.last(startTime)
	}

	if res.Outcome.Bad() { // the processes may be broken, so no other check gets them
		toClose = slices.Concat(toClose, pooled)
	} else {
		r.suite.pool.put(pooled...)
	}
	if err := closeAll(toClose); err != nil && res.Outcome == Pass {
		res.Outcome = Error
		res.Reason = fmt.Sprintf("closing the check's processes: %v", err)
		res.Inconclusive = transient.Is(err)
	}
	return res
}

// Attach adds a file to the check's result. The name, e.g. "history.jsonl", is prefixed with the
// check's id.
func (r *Run) Attach(name string, data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()

	prefix := strings.ReplaceAll(r.check.ID, "/", ".")
	r.result.Files = append(r.result.Files, File{Name: fmt.Sprintf("%s.%s", prefix, name), Data: data})
}
