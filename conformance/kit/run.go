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

	"github.com/anarchon-go/anarchon/conformance/internal/transient"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wait"
)

// Run is a check at work: what it may use, and where it says what it saw. Its
// methods are safe for concurrent use, but only those of a goroutine started by
// [Run.Parallel], or the check's own, may end the check.
type Run struct {
	ctx   context.Context
	suite *Suite
	check Check
	trace trace
	tag   string // makes the names of this run of the check its own

	mu     sync.Mutex
	rand   *rand.Rand
	result Result    // so far; its outcome is 0 while undecided
	weight weight    // of the finding that result holds
	shown  bool      // the reason shows the calls that matter
	pooled []Process // to give back
	opened int       // by Open, of which each has a number
	own    []Process // to close
	undo   []func()  // what must be done before anything is closed, last first
}

// Context ends with the check's limit.
func (r *Run) Context() context.Context { return r.ctx }

// Description is what the subject declares of itself.
func (r *Run) Description() store.Description { return r.suite.description }

// Leases reports whether the subject is a lease backend.
func (r *Run) Leases() bool { return r.suite.description.Kind == store.KindLease }

// Lease is the short lease, for attempts whose lease must end within the check.
func (r *Run) Lease() time.Duration { return r.suite.Lease }

// Age is how long to wait to see if the store forgets.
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

// Slot returns the i-th slot of every job, a whole second, in the past: the
// requests of [Run.Ask] are never too late or too early for it.
func (r *Run) Slot(i int) int64 { return r.suite.base + int64(i)*1000 }

// Long is the lease of attempts that must not run out within a check.
const Long = 10 * time.Minute

// Ask returns a claim of a job's i-th slot ([Run.Slot]): a first attempt, by an
// instance of that name, with a fresh id, a long lease, overlap skip, bounds
// that never make it late or early, three attempts and a history of 100.
func (r *Run) Ask(job string, i int, instance string) store.ClaimRequest {
	return store.ClaimRequest{
		Job: job, Slot: r.Slot(i), ID: store.NewClaimID(), Instance: instance, Reason: store.ReasonScheduled,
		Lease: Long, MaxEarly: 30 * 24 * time.Hour, MaxLate: 30 * 24 * time.Hour,
		Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 100,
	}
}

// IntN draws a number from 0 to n-1. The seed repeats it, as long as the check
// draws from one goroutine.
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

// TryOpenNamespace is OpenNamespace for a name that the subject may refuse.
func (r *Run) TryOpenNamespace(namespace string) (*Client, error) {
	return r.keep(namespace)(open(r.ctx, r.suite.Subject, namespace))
}

// keep makes a client of a process that was opened for this check alone. It is closed when
// the check is over.
func (r *Run) keep(name string) func(Process, error) (*Client, error) {
	return func(p Process, err error) (*Client, error) {
		if err != nil && over(r.ctx) { // the check must not take this for a refusal
			r.unanswered("the check ran out of time while it opened a process: %v", err)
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

// Parallel calls f for 0 to n-1, each in its own goroutine, all let go at once,
// and returns when all have returned. If one ended the check, so does Parallel.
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
	over := r.result.Outcome != 0
	r.mu.Unlock()
	if over {
		runtime.Goexit()
	}
}

// endIfPanicked is deferred by each goroutine of a check.
func (r *Run) endIfPanicked() {
	if p := recover(); p != nil {
		r.end(Error, crash, fmt.Sprintf("the check panicked: %v\n%s", p, debug.Stack()))
	}
}

// Sleep waits, or ends the check if its time is over.
func (r *Run) Sleep(d time.Duration) {
	if err := wait.For(r.ctx, d); err != nil {
		r.Inconclusive("%v", err)
	}
}

// SleepUntil waits for a moment of this process's clock.
func (r *Run) SleepUntil(t time.Time) { r.Sleep(time.Until(t)) }

// Figure adds a measured value to the report.
func (r *Run) Figure(name, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Figures = append(r.result.Figures, Figure{name, fmt.Sprintf(format, args...)})
}

// Fatalf ends the check: the subject broke the rule. The violation replaces an inconclusive
// result of another goroutine, and it counts even after the check's limit.
func (r *Run) Fatalf(format string, args ...any) {
	r.end(Fail, violation, fmt.Sprintf(format, args...))
	runtime.Goexit()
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
// unavailable, and [Run.Fatalf] otherwise.
func (r *Run) Unexpected(err error, format string, args ...any) {
	if transient.Is(err) {
		r.Overdue(format, args...)
	}
	r.Fatalf(format, args...)
}

// Inconclusive ends the check as an error: it could not see what it had to see,
// and that says nothing about the subject.
func (r *Run) Inconclusive(format string, args ...any) {
	r.mu.Lock()
	r.result.Disturbed = r.result.Disturbed || r.result.Outcome == 0 && r.ctx.Err() == nil
	r.mu.Unlock()
	r.unanswered(format, args...)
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
	r.Inconclusive("%s", reason)
}

// unanswered is Inconclusive for what the subject did, or did not do: it would again.
func (r *Run) unanswered(format string, args ...any) {
	r.end(Error, transientFailure, fmt.Sprintf(format, args...))
	runtime.Goexit()
}

// ShowsCalls says that what the check says next shows the calls that matter: the
// last ones, which a failure shows otherwise, would only bury them.
func (r *Run) ShowsCalls() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.shown = true
}

// Blame names the cause that the evidence points to: a failure shows it in the place of the
// check's usual causes. The first that is named stays, since what comes later may follow from
// it; an empty one names none.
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
		r.weight, r.result.Outcome, r.result.Reason = w, o, reason
		r.result.Inconclusive = w == transientFailure
	}
}

// atEnd has f called when the check is over, before its processes are closed.
func (r *Run) atEnd(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.undo = append(r.undo, f)
}

// close takes the result and gives the processes back.
func (r *Run) close(began time.Time) Result {
	r.mu.Lock()
	undo := r.undo
	r.mu.Unlock()
	for _, f := range slices.Backward(undo) {
		f()
	}
	if r.ctx.Err() != nil { // a call that was cut off may have looked like a right refusal
		r.end(Error, transientFailure, context.Cause(r.ctx).Error())
	}
	r.end(Pass, noFinding, "")
	r.mu.Lock()
	res, shown, pooled, drop := r.result, r.shown, r.pooled, r.own
	r.mu.Unlock()

	res.Took, res.Disturbed = time.Since(began), res.Disturbed && res.Outcome == Error && res.Inconclusive
	if res.Outcome != Fail {
		res.Cause = ""
	}
	if res.Outcome.Bad() && !shown {
		res.Calls = r.trace.last(began)
	}
	if res.Outcome.Bad() {
		drop = slices.Concat(drop, pooled)
	} else {
		r.suite.pool.put(pooled...)
	}
	if err := closeAll(drop); err != nil && res.Outcome == Pass {
		res.Outcome, res.Reason = Error, fmt.Sprintf("closing the check's processes: %v", err)
		res.Inconclusive = transient.Is(err)
	}
	return res
}

// Attach adds a file to the check's result; name is its kind, e.g. "history.html".
func (r *Run) Attach(name string, data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Files = append(r.result.Files, File{fmt.Sprintf("%s.%s", strings.ReplaceAll(r.check.ID, "/", "."), name), data})
}
