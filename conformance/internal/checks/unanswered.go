package checks

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
)

// This file has helpers for calls that may get no response, and for waiting until a process has
// recovered.

// verb is a cancellable method of a client.
type verb[Q, A any] = func(context.Context, Q) (A, error)

// callLimits holds the timeout of a call's context, and the limit within which the call must return
// even on a slow machine.
type callLimits struct{ timeout, limit time.Duration }

var (
	// faultyStoreLimits applies to a store with an injected fault.
	faultyStoreLimits = callLimits{timeout: 2 * time.Second, limit: 6 * time.Second}
	// frozenPluginLimits applies to a suspended plugin.
	frozenPluginLimits = callLimits{timeout: responseTimeout, limit: responseTimeout + 3*time.Second}
)

// callWithLimits makes a call that may fail. It ends the check if the call exceeds its limit or
// fails as invalid.
func callWithLimits[Q, A any](r *kit.Run, limits callLimits, what string, do verb[Q, A], req Q) (A, error) {
	ctx, cancel := r.Within(limits.timeout)
	defer cancel()

	called := time.Now()
	a, err := do(ctx, req)
	wantNotInvalid(r, what, err)
	if took := time.Since(called); took > limits.limit {
		r.Overdue("%s must respect its deadline, but returned after %v; the timeout was %v",
			what, kit.Wait(took), limits.timeout)
	}
	return a, err
}

func wantNotInvalid(r *kit.Run, what string, err error) {
	if errors.Is(err, store.ErrInvalid) {
		r.Fatalf("%s must not fail with store.ErrInvalid, which means that it can never succeed; got %v", what, err)
	}
}

// sentClaim is the claim of a first attempt, with its response or error.
type sentClaim struct {
	req    store.ClaimRequest
	answer kit.Claimed
	err    error
}

// tryFresh claims a run of a fresh job.
func tryFresh(r *kit.Run, c *kit.Client, limits callLimits, when string) sentClaim {
	req := freshClaim(r)
	a, err := callWithLimits(r, limits, "a claim "+when, c.TryClaimContext, req)
	return sentClaim{req: req, answer: a, err: err}
}

// resend sends the claim again with the same claim id. It fails unless the claim wins, with the
// original token if the first call got a response, and the run, which must be the job's newest, has
// exactly one attempt.
func (sent sentClaim) resend(r *kit.Run, c *kit.Client, when string) kit.Grant {
	wantNotInvalid(r, "a claim "+when, sent.err)

	g := c.Win(sent.req)
	a := sent.answer
	isSameGrant := a.Verdict == store.VerdictWon && a.Token == g.Token
	if sent.err == nil && !isSameGrant {
		r.Fatalf("a claim %s must get the same grant when it is retried: the retry won token %d; "+
			"the first response was %v, attempt %d, token %d",
			when, g.Token, a.Verdict, a.Attempt, a.Token)
	}

	if r.Description().History {
		h := c.History(sent.req.Job)
		hasSecondAttempt := len(h) > 1 && h[1].Slot == sent.req.Slot
		if len(h) == 0 || hasSecondAttempt {
			r.Fatalf("a claim %s was retried: want exactly one attempt of its run in the history, got %+v", when, h)
		}
	}
	return g
}

// sentClaims are claims of new jobs that were sent while a fault was active.
type sentClaims struct {
	when string // describes the fault; follows "a claim " in failure messages
	all  []sentClaim
}

// claimAround sends n claims around a fault: half of them while inject runs, and the other half
// after it returns.
func claimAround(r *kit.Run, procs []*kit.Client, n int, when string, inject func()) sentClaims {
	claims := sentClaims{when: when, all: make([]sentClaim, n)}
	sendHalf := func(from int) {
		r.Parallel(n/2, func(i int) {
			r.Sleep(time.Duration(i) * 4 * time.Millisecond)
			claims.all[from+i] = tryFresh(r, procs[(from+i)%len(procs)], faultyStoreLimits, when)
		})
	}

	concurrently(r, func() { sendHalf(0) }, func() {
		inject()
		sendHalf(n / 2)
	})
	return claims
}

// verify checks the claims after the store has recovered. Each claim must have taken effect at most
// once, and not at all if it was reported as not applied.
func (claims sentClaims) verify(r *kit.Run, c *kit.Client) {
	won, notApplied := 0, 0
	for _, sent := range claims.all {
		wantNotInvalid(r, "a claim "+claims.when, sent.err)
		switch {
		case sent.err == nil:
			won++
			c.Want(sent.req, sent.answer, store.VerdictWon)
			if sent.answer.Token == 0 { // with a token, resend proves that the grant was stored
				c.Refused(rivalClaim(r, kit.Grant{Claimed: sent.answer, Req: sent.req}, "b"), takenVerdict(r))
			}
		case errors.Is(sent.err, store.ErrNotApplied):
			notApplied++
			// If the claim had been granted, another instance's claim would be refused.
			b := r.Ask(sent.req.Job, 0, "b")
			a := c.Claim(b)
			if a.Verdict != store.VerdictWon {
				r.Fatalf("a claim %s was reported as not applied, so another claim of the run must win; "+
					"got %v; the error was: %v",
					claims.when, a.Verdict, sent.err)
			}
			c.Record(kit.Grant{Claimed: a, Req: b}, store.OutcomeSuccess, "")
			continue
		}

		g := sent.resend(r, c, claims.when)
		wantOnlyAttempt(r, c, g)
		c.Record(g, store.OutcomeSuccess, "")
	}

	r.Figure("claims "+claims.when, "%d won, %d not applied, %d unknown", won, notApplied, len(claims.all)-won-notApplied)
}

// controlServer performs an operation on the server and ends the check if it fails. It ignores the
// check's time limit, so that a server is never left stopped.
func controlServer(r *kit.Run, what string, f func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), 2*time.Minute)
	defer cancel()
	if err := f(ctx); err != nil {
		r.Inconclusive("%s: %v", what, err)
	}
}

// once returns a function that calls f only the first time. It differs from [sync.OnceFunc] in that f
// may end the check: OnceFunc turns the exit of a goroutine into a panic.
func once(f func()) func() {
	var o sync.Once
	return func() { o.Do(f) }
}

// recoveryTimeout is how long a plugin may take to reconnect after the store is available again.
const recoveryTimeout = 15 * time.Second

// retryUntilResponse repeats a call until it has succeeded want times in a row, and returns the
// first of those responses.
func retryUntilResponse[Q, A any](r *kit.Run, c *kit.Client, want int, do verb[Q, A], req Q) A {
	var answers []A
	end := time.Now().Add(recoveryTimeout)
	for len(answers) < want {
		ctx, cancel := r.Within(faultyStoreLimits.timeout)
		a, err := do(ctx, req)
		cancel()
		if err == nil {
			answers = append(answers, a)
			continue
		}

		wantNotInvalid(r, "a call of "+c.Name()+", which was disconnected or suspended,", err)
		if time.Now().After(end) {
			if !transient.NamesOverload(err) && r.TryOpen(r.Context()) == nil {
				r.Fatalf("%s must recover once the store is available; "+
					"a new process opens the store, but the calls of %[1]s have failed for %v: %v",
					c.Name(), recoveryTimeout, err)
			}
			r.Overdue("%s must recover within %v after being disconnected or suspended, but its calls still fail: %v",
				c.Name(), recoveryTimeout, err)
		}

		answers = nil
		r.Sleep(50 * time.Millisecond)
	}
	return answers[0]
}

// awaitClaim waits until the process can claim again, and returns the grant of a new job.
func awaitClaim(r *kit.Run, c *kit.Client) kit.Grant {
	req := freshClaim(r)
	a := retryUntilResponse(r, c, 1, c.TryClaimContext, req)
	c.Want(req, a, store.VerdictWon)
	return kit.Grant{Claimed: a, Req: req}
}

// awaitRecovery waits until each process can claim, renew and finish again. It tries every verb,
// because a plugin may use separate connections for them.
func awaitRecovery(r *kit.Run, procs ...*kit.Client) {
	for _, c := range procs {
		g := awaitClaim(r, c)
		if r.Leases() {
			awaitHeartbeat(r, c, 2, g)
		}
		awaitFinish(r, c, 2, g)
	}
}

// measureRecovery calls awaitRecovery and records its duration as a figure.
func measureRecovery(r *kit.Run, procs ...*kit.Client) {
	startTime := time.Now()
	awaitRecovery(r, procs...)
	r.Figure("working again after", "%v", kit.Wait(time.Since(startTime)))
}

// awaitHeartbeat retries a heartbeat until it has succeeded the given number of times in a row, and
// fails if it returns lost.
func awaitHeartbeat(r *kit.Run, c *kit.Client, times int, g kit.Grant) {
	if !retryUntilResponse(r, c, times, c.TryHeartbeatContext, g.Beat(kit.Long)).Renewed {
		r.Fatalf("a heartbeat of a live attempt: want renewed, got lost")
	}
}

// awaitFinish is like awaitHeartbeat for a finish. A claim-only store may refuse a repeated finish.
func awaitFinish(r *kit.Run, c *kit.Client, times int, g kit.Grant) {
	a := retryUntilResponse(r, c, times, c.TryFinishContext, g.End(store.OutcomeSuccess, "text"))
	if !a.Recorded && r.Leases() {
		r.Fatalf("a finish that is repeated with the same outcome: want recorded, got lost")
	}
}
