package checks

import (
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// scarceChecks tests a store that runs out of space or connections. These checks run alone.
var scarceChecks = []kit.Check{{
	ID:       "server/full",
	Promises: []string{"R-ERROR-5", "R-ERROR-3", "R-MEMORY-1"},
	Says: "the store is full: claims that cannot be written fail in time and not as invalid; " +
		"granted runs stay granted, ended runs stay ended, and no heartbeat or finish of a holder returns lost; " +
		"once space is freed, the same processes recover, nothing is lost, and every retried claim wins, with one attempt",
	Causes: "a store error is reported as a refusal; a grant is acknowledged before it is written; " +
		"the store evicts its oldest records to make room",
	Needs: kit.NeedSpace,
	Limit: 3 * time.Minute,
	Alone: true,
	Do: func(r *kit.Run) {
		procs := r.OpenSmall(2)
		outage := newOutage(r, procs[0], "while the store was full")

		freeSpace := r.Exhaust(kit.NeedSpace)
		outage.claimUntilExhausted(r, procs, func() {})

		freeSpace()
		measureRecovery(r, procs...)
		outage.verifyRecovered(r, procs[1])
	},
}, {
	ID:       "server/no-connections",
	Promises: []string{"R-ERROR-5", "R-ERROR-4", "R-CLAIM-2"},
	Says: "a process loses its connections while the store is at its connection limit: " +
		"calls fail in time, and none is reported as invalid, refused or lost; " +
		"once connections are available, the same process recovers, and every retried claim wins, with one attempt",
	Causes: "a refused connection is reported as a verdict; " +
		"the plugin stops reconnecting after the first refusal; a call waits for a connection without a deadline",
	Needs: kit.NeedLink | kit.NeedConnections,
	Limit: 3 * time.Minute,
	Alone: true,
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()
		outage := newOutage(r, c, "while the store had no connection left")

		freeConnections := r.Exhaust(kit.NeedConnections)
		// Close the connections on the side of the process only, so that the server frees no
		// capacity. Exhaust may still be opening its last connections, so the process may get a
		// free one. Stranding again after each served claim uses that capacity up too.
		link.Strand()
		outage.claimUntilExhausted(r, []*kit.Client{c}, link.Strand)
		if outage.inARow == 0 {
			r.Inconclusive("could not exhaust the connections: "+
				"%s, a process reconnected %d times although the server kept its old connections open",
				outage.when, len(outage.all)-outage.refused)
		}

		opening, cancel := r.Within(5 * time.Second)
		startTime := time.Now()
		err := r.TryOpen(opening)
		cancel()
		took := time.Since(startTime)
		if took > 15*time.Second {
			r.Overdue("opening a process that cannot connect must respect its timeout, but took %v; the timeout was 5 s",
				kit.Wait(took))
		}
		if err != nil {
			r.Figure("error from opening a new process", "%v, after %v", err, kit.Wait(took))
		}

		freeConnections()
		link.Mend()
		measureRecovery(r, c)
		outage.verifyRecovered(r, c)
	},
}}

// outage holds the runs that were granted before a store became full, unreachable or corrupt, and
// the claims that were sent afterwards.
type outage struct {
	sentClaims
	ended  kit.Grant // finished before the outage
	held   kit.Grant // stays held throughout the outage
	ending kit.Grant // its finish is sent during the outage

	recorded        bool  // the finish of ending was acknowledged
	maybeRecorded   bool  // the finish of ending may have been recorded
	refused, inARow int   // failed claims: in total, and since the last success
	lastErr         error // error of the last failed claim
}

func newOutage(r *kit.Run, c *kit.Client, when string) *outage {
	o := &outage{sentClaims: sentClaims{when: when}}
	o.ended = c.Win(r.Ask(r.Job("ended"), 0, "a"))
	o.held = c.Win(r.Ask(r.Job("held"), 0, "a"))
	o.ending = c.Win(r.Ask(r.Job("ending"), 0, "a"))
	c.Record(o.ended, store.OutcomeSuccess, "")
	return o
}

// mustRecordFinish reports whether the store must accept a finish of ending. A claim-only store may
// refuse a repeated finish.
func (o *outage) mustRecordFinish(r *kit.Run) bool {
	mayBeRepeat := o.recorded || o.maybeRecorded
	return r.Leases() || !mayBeRepeat
}

// minConsecutiveFailures is how many claims in a row must fail before the store is considered
// exhausted. A single claim may fail for another reason.
const minConsecutiveFailures = 4

// claimUntilExhausted sends claims until minConsecutiveFailures have failed in a row and none has
// succeeded for two seconds. It stops after 600 claims; verifyRecovered still checks those that
// succeeded. served is called after each successful claim.
func (o *outage) claimUntilExhausted(r *kit.Run, procs []*kit.Client, served func()) {
	const maxClaims = 600
	const minOutage = 2 * time.Second
	lastSuccess := time.Now()
	isExhausted := func() bool { return o.inARow >= minConsecutiveFailures && time.Since(lastSuccess) >= minOutage }

	for len(o.all) < maxClaims && !isExhausted() {
		c := procs[len(o.all)%len(procs)]
		refused := o.claim(r, c)
		if refused {
			if o.refused <= minConsecutiveFailures {
				o.checkExistingRuns(r, c)
			}
			r.Sleep(50 * time.Millisecond)
			continue
		}

		if len(o.all)%100 == 0 {
			o.checkExistingRuns(r, c)
		}
		lastSuccess = time.Now()
		served()
	}
}

// claim claims a run of a fresh job, and reports whether that failed.
func (o *outage) claim(r *kit.Run, c *kit.Client) (refused bool) {
	sent := tryFresh(r, c, faultyStoreLimits, o.when)
	o.all = append(o.all, sent)
	if sent.err == nil {
		c.Want(sent.req, sent.answer, store.VerdictWon)
		o.inARow = 0
		return false
	}

	o.refused++
	o.inARow++
	o.lastErr = sent.err
	return true
}

// checkExistingRuns sends calls for the runs that were granted before the outage. A call may fail,
// but a response must be correct. The calls run concurrently, because some plugins wait for a
// connection until their deadline.
func (o *outage) checkExistingRuns(r *kit.Run, c *kit.Client) {
	claim := func(req store.ClaimRequest, want store.Verdict) func() {
		return func() {
			a, err := callWithLimits(r, faultyStoreLimits, "a claim of a run that was granted "+o.when, c.TryClaimContext, req)
			if err == nil && a.Verdict != want {
				r.Fatalf("an already granted run was claimed again %s: want %v or an error, got %v", o.when, want, a.Verdict)
			}
		}
	}

	renew := func() {
		if !r.Leases() {
			return
		}
		a, err := callWithLimits(r, faultyStoreLimits, "a heartbeat "+o.when, c.TryHeartbeatContext, o.held.Beat(kit.Long))
		if err == nil && !a.Renewed {
			r.Fatalf("a heartbeat of the holder %s: want renewed or an error, got lost", o.when)
		}
	}

	finish := func() {
		end := o.ending.End(store.OutcomeFailed, "on purpose")
		a, err := callWithLimits(r, faultyStoreLimits, "a finish "+o.when, c.TryFinishContext, end)
		if err == nil && !a.Recorded && o.mustRecordFinish(r) {
			r.Fatalf("a finish of the holder %s: want recorded or an error, got lost", o.when)
		}
		o.recorded = o.recorded || err == nil
		o.maybeRecorded = o.maybeRecorded || store.IsUnknown(err)
	}

	concurrently(r, finish, renew,
		claim(rivalClaim(r, o.ended, "b"), store.VerdictFinished),
		claim(rivalClaim(r, o.held, "b"), takenVerdict(r)),
		claim(o.held.Req, store.VerdictWon))
}

// verifyRecovered verifies the state of all runs after the outage has ended.
func (o *outage) verifyRecovered(r *kit.Run, c *kit.Client) {
	c.Refused(rivalClaim(r, o.ended, "b"), store.VerdictFinished)
	c.Refused(rivalClaim(r, o.held, "b"), takenVerdict(r))
	wantSameGrant(r, o.held, c.Claim(o.held.Req))
	if r.Leases() {
		c.Renew(o.held, kit.Long)
	}

	c.Record(o.held, store.OutcomeSuccess, "")
	if o.mustRecordFinish(r) {
		c.Record(o.ending, store.OutcomeFailed, "on purpose")
	}
	c.Refused(rivalClaim(r, o.ending, "b"), store.VerdictFinished)

	wantAttempt(r, c, o.ended, store.StatusSuccess, notHandedOver)
	wantAttempt(r, c, o.held, store.StatusSuccess, notHandedOver)
	if r.Leases() || o.recorded {
		wantAttempt(r, c, o.ending, store.StatusFailed, notHandedOver)
	}

	o.verify(r, c)
	if o.inARow < minConsecutiveFailures {
		r.Inconclusive("could not exhaust the store: %s, %d of %d claims succeeded correctly",
			o.when, len(o.all)-o.refused, len(o.all))
	}
	r.Figure("error from a claim "+o.when, "%v", o.lastErr)
}
