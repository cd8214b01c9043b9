package checks

import (
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

const (
	// cancelledJobs is large enough that leaked connections exhaust a pool of the usual size.
	cancelledJobs = 24
	// cancelledClaims is how often each job's claim is sent and cancelled. Many cancellations come before
	// the call has reached the backend, or after it has left.
	cancelledClaims = 3
	// cancelledCallTime is how long a correct backend may continue a call after its cancellation.
	cancelledCallTime = 10 * time.Second
	// leakTimeout is how long a job must be blocked before the check suspects a leak.
	leakTimeout = 3 * cancelledCallTime
)

// leakProbe cancels calls in flight, and detects a lock or connection that they did not release.
type leakProbe struct {
	r         *kit.Run
	canceller *kit.Client   // sends the calls that are cancelled
	other     *kit.Client   // a second process
	latency   time.Duration // of a claim
}

// wantNoLeaks cancels each kind of call on new jobs. The second process repeats each write, with the
// same claim id, because the cancelled call may still take effect. latencies are those of some claims.
func wantNoLeaks(r *kit.Run, canceller, other *kit.Client, latencies []time.Duration) {
	slices.Sort(latencies)
	p := leakProbe{r: r, canceller: canceller, other: other, latency: latencies[len(latencies)/2]}

	var grants []kit.Grant
	for n := range cancelledJobs {
		req := r.Ask(r.Job(fmt.Sprintf("in flight %d", n)), 0, "a")
		for range cancelledClaims {
			cancelInFlight(p, canceller.TryClaimContext, req)
		}
		g := kit.Grant{Claimed: awaitUnblocked(p, other, "claim", other.TryClaimContext, req), Req: req}
		other.Want(req, g.Claimed, store.VerdictWon)

		if r.Leases() {
			cancelInFlight(p, canceller.TryHeartbeatContext, g.Beat(kit.Long))
		}
		if r.Description().History {
			cancelInFlight(p, canceller.Store().History, store.HistoryRequest{Job: req.Job, Limit: 1})
		}

		end := g.End(store.OutcomeSuccess, "")
		cancelInFlight(p, canceller.TryFinishContext, end)
		awaitUnblocked(p, other, "finish", other.TryFinishContext, end)
		grants = append(grants, g)
	}

	for _, g := range grants { // only the first process is affected by a leak in its own memory
		awaitUnblocked(p, canceller, "claim", canceller.TryClaimContext, rivalClaim(r, g, "b"))
	}
}

// cancelInFlight sends a call that is cancelled at a random point of its expected duration. Early
// points are more likely, because a read takes less time than a claim.
func cancelInFlight[Q, A any](p leakProbe, do verb[Q, A], req Q) {
	percent := time.Duration(1 + p.r.IntN(100))
	timeout := p.latency * percent / 100
	if p.r.IntN(2) == 1 {
		timeout /= 2
	}

	ctx, cancel := p.r.Within(timeout)
	defer cancel()
	_, err := do(ctx, req)
	wantNotInvalid(p.r, "a call that was cancelled in flight", err)
}

// awaitUnblocked repeats a call of c until it gets a response, and ends the check after leakTimeout.
func awaitUnblocked[Q, A any](p leakProbe, c *kit.Client, name string, do verb[Q, A], req Q) (answer A) {
	what := fmt.Sprintf("a %s through %s", name, c.Name())
	send := func() (err error) {
		ctx, cancel := p.r.Within(cancelledCallTime)
		defer cancel()
		answer, err = do(ctx, req)
		wantNotInvalid(p.r, what, err)
		return err
	}

	if p.retry(leakTimeout, send) != nil {
		p.diagnose(what, send)
	}
	return answer
}

// retry calls send until it succeeds or d has passed, and returns its last error.
func (p leakProbe) retry(d time.Duration, send func() error) error {
	end := time.Now().Add(d)
	for {
		if err := send(); err == nil || time.Now().After(end) {
			return err
		}
		p.r.Sleep(100 * time.Millisecond)
	}
}

// diagnose distinguishes a leak from a slow or unavailable store, after send has failed for
// leakTimeout. It returns only if send succeeds after all. An outage that lasts that long and then
// ends between two of its calls is mistaken for a leak.
func (p leakProbe) diagnose(what string, send func() error) {
	ctx, cancel := p.r.Within(faultyStoreLimits.timeout)
	defer cancel()
	_, newJobErr := p.other.TryClaimContext(ctx, freshClaim(p.r))
	err := send()
	if err == nil {
		return
	}

	blocked := fmt.Sprintf("a cancelled call must release its locks and its connection: "+
		"after calls of %s were cancelled in flight, %s failed for %v",
		p.canceller.Name(), what, leakTimeout)
	if newJobErr == nil {
		p.r.Fatalf("%s, while %s could claim a new job: %v", blocked, p.other.Name(), err)
	}

	// A leaked lock can cover the whole store. The calls are concurrent, because the leak can also
	// make Close fail, which ends its goroutine.
	concurrently(p.r, func() { p.r.Close(p.canceller) }, func() {
		claim := freshClaim(p.r)
		sendClaim := func() error {
			ctx, cancel := p.r.Within(faultyStoreLimits.timeout)
			defer cancel()
			_, err := p.other.TryClaimContext(ctx, claim)
			return err
		}
		if p.retry(cancelledCallTime, sendClaim) == nil {
			p.r.Fatalf("%s, and no job could be claimed until %s was closed: %v", blocked, p.canceller.Name(), err)
		}
	})

	p.r.Overdue("%s failed for %v, and the store is unavailable for other jobs too: %v", what, leakTimeout, err)
}
