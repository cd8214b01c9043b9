package checks

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// vanishedCheck tests a host that loses its power or its network during a claim. The kill and freeze
// checks cannot show that: they end with the death of the plugin, and the operating system then closes
// its connections.
//
// Suppose that a claim sends BEGIN, SELECT FOR UPDATE and COMMIT. A first process vanishes before it
// receives the response to BEGIN, a second before the response to SELECT, and a third before the
// response to COMMIT. The second process leaves a lock that only the server can release. The claim of
// a fourth process receives all three responses, which ends the check.
var vanishedCheck = kit.Check{
	ID:       "link/vanished",
	Promises: []string{"R-ERROR-6"},
	Says: "a host vanishes at each round trip of a claim in turn, and its connections stay open at the store: " +
		"a retry of the claim through another process is granted within 30 s",
	Causes: "the server keeps the locks of an idle transaction or session; make the server end it after a few seconds, " +
		"as with idle_in_transaction_session_timeout in PostgreSQL or wait_timeout in MySQL; " +
		"if the server has no such timeout, hold no lock between round trips, for example by implementing record.Cells",
	Needs: kit.NeedKill | kit.NeedLink,
	Limit: 10 * time.Minute, // each round trip may cost abandonedLockLimit
	Alone: true,             // an abandoned lock may cover the whole store
	Do: func(r *kit.Run) {
		other := r.Open(1)[0]
		var waits []time.Duration
		for responses := range maxRoundTrips {
			c, link := r.OpenLinked()
			job := r.Job(fmt.Sprintf("j%d", responses))
			complete(c, r.Ask(job, 0, "a")) // a job without a record may have nothing to lock

			req := r.Ask(job, 1, "a")
			if !vanishDuringClaim(r, c, link, req, responses) {
				break
			}

			waited, err := awaitUnlocked(r, other, req)
			link.Mend()
			if err != nil {
				awaitClaim(r, other) // ends the check as inconclusive if the store serves no job at all
				r.Fatalf("a host vanished before response %d of a claim, and its connections stayed open: "+
					"want a grant to another process within %v, but the job was still blocked after %v: %v",
					responses+1, abandonedLockLimit, kit.Wait(waited), err)
			}
			waits = append(waits, waited)
		}

		if len(waits) == 0 {
			r.Inconclusive("a claim succeeded although the link dropped all responses")
		}
		r.Figure("longest wait for a vanished host", "%v; round trips tested: %d", kit.Wait(slices.Max(waits)), len(waits))
	},
}

// abandonedLockLimit is how long a vanished host may block a job. It is the scheduler's default lease.
const abandonedLockLimit = 30 * time.Second

// vanishDuringClaim sends req, and lets the given number of responses through. At the next response it
// kills the process and leaves its connections open at the store. It returns false if the claim
// needed no further response.
func vanishDuringClaim(r *kit.Run, c *kit.Client, link kit.Link, req store.ClaimRequest, responses int) (vanished bool) {
	before := link.Traffic().Swallowed
	link.SwallowAfter(responses)

	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()

	var err error
	concurrently(r, func() {
		defer cancel()
		_, err = c.TryClaimContext(ctx, req)
	}, func() {
		vanished = awaitSwallowed(ctx, r, link, before)
		if vanished {
			link.Strand()
			r.Kill(c) // a live process could reconnect and release its locks
		}
	})

	if err != nil && !vanished {
		r.Inconclusive("a claim failed before the link dropped a response: %v", err)
	}
	return vanished
}

// awaitUnlocked repeats req until it gets a response, which must be a grant, and finishes the run. It
// returns the error of the first call that starts after abandonedLockLimit, if that call fails too.
func awaitUnlocked(r *kit.Run, c *kit.Client, req store.ClaimRequest) (waited time.Duration, err error) {
	start := time.Now()
	for {
		isLastTry := time.Since(start) > abandonedLockLimit
		a, err := callWithLimits(r, faultyStoreLimits, "a retry of a vanished host's claim", c.TryClaimContext, req)
		waited = time.Since(start)
		if err == nil {
			c.Want(req, a, store.VerdictWon)
			c.Record(kit.Grant{Claimed: a, Req: req}, store.OutcomeSuccess, "")
			return waited, nil
		}

		if isLastTry {
			return waited, err
		}
		r.Sleep(50 * time.Millisecond)
	}
}
