package checks

import (
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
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
		p := r.OpenSmall(2)
		s := newOutage(r, p[0], "while the store was full")

		giveBack := r.Exhaust(kit.NeedSpace)
		s.claimUntilExhausted(r, p, func() {})

		giveBack()
		measureRecovery(r, p...)
		s.verifyRecovered(r, p[1])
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
		s := newOutage(r, c, "while the store had no connection left")

		giveBack := r.Exhaust(kit.NeedConnections)
		// Close the connections on the side of the process only, so that the server frees no
		// capacity. Exhaust may still be opening its last connections, so the process may get a
		// free one. Stranding again after each served claim uses that capacity up too.
		link.Strand()
		s.claimUntilExhausted(r, []*kit.Client{c}, link.Strand)
		if s.inARow == 0 {
			r.Inconclusive("could not exhaust the connections: "+
				"%s, a process reconnected %d times although the server kept its old connections open",
				s.when, len(s.all)-s.refused)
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

		giveBack()
		link.Mend()
		measureRecovery(r, c)
		s.verifyRecovered(r, c)
	},
}}

// outage holds the runs that were granted before a store became full, unreachable or corrupt, and
// the claims that were sent afterwards.
type outage struct {
	sentClaims
	ended, held, ending kit.Grant
	recorded            bool  // the finish of ending was acknowledged
	maybeRecorded       bool  // the finish of ending may have been recorded
	refused, inARow     int   // failed claims: in total, and since the last success
	lastErr             error // error of the last failed claim
}

func newOutage(r *kit.Run, c *kit.Client, when string) *outage {
	s := &outage{sentClaims: sentClaims{when: when}}
	s.ended = c.Win(r.Ask(r.Job("ended"), 0, "a"))
	s.held = c.Win(r.Ask(r.Job("held"), 0, "a"))
	s.ending = c.Win(r.Ask(r.Job("ending"), 0, "a"))
	c.Record(s.ended, store.OutcomeSuccess, "")
	return s
}

// mustRecordFinish reports whether the store must accept a finish of ending. A claim-only store may
// refuse a repeated finish.
func (s *outage) mustRecordFinish(r *kit.Run) bool {
	mayBeRepeat := s.recorded || s.maybeRecorded
	return r.Leases() || !mayBeRepeat
}

// minConsecutiveFailures is how many claims in a row must fail before the store is considered
// exhausted. A single claim may fail for another reason.
const minConsecutiveFailures = 4

// claimUntilExhausted sends claims until minConsecutiveFailures have failed in a row and none has
// succeeded for two seconds. It stops after 600 claims; verifyRecovered still checks those that
// succeeded. served is called after each successful claim.
func (s *outage) claimUntilExhausted(r *kit.Run, p []*kit.Client, served func()) {
	const maxClaims = 600
	const minOutage = 2 * time.Second
	since := time.Now()
	isExhausted := func() bool { return s.inARow >= minConsecutiveFailures && time.Since(since) >= minOutage }

	for len(s.all) < maxClaims && !isExhausted() {
		c := p[len(s.all)%len(p)]
		refused := s.claim(r, c)
		if refused {
			if s.refused <= minConsecutiveFailures {
				s.checkExistingRuns(r, c)
			}
			r.Sleep(50 * time.Millisecond)
			continue
		}

		if len(s.all)%100 == 0 {
			s.checkExistingRuns(r, c)
		}
		since = time.Now()
		served()
	}
}

// claim claims a run of a fresh job, and reports whether that failed.
func (s *outage) claim(r *kit.Run, c *kit.Client) (refused bool) {
	x := tryFresh(r, c, faultyStoreLimits, s.when)
	s.all = append(s.all, x)
	if x.err == nil {
		c.Want(x.req, x.answer, store.VerdictWon)
		s.inARow = 0
		return false
	}

	s.refused++
	s.inARow++
	s.lastErr = x.err
	return true
}

// checkExistingRuns sends calls for the runs that were granted before the outage. A call may fail,
// but a response must be correct. The calls run concurrently, because some plugins wait for a
// connection until their deadline.
func (s *outage) checkExistingRuns(r *kit.Run, c *kit.Client) {
	claim := func(req store.ClaimRequest, want store.Verdict) func() {
		return func() {
			a, err := callWithLimits(r, faultyStoreLimits, "a claim of a run that was granted "+s.when, c.TryClaimContext, req)
			if err == nil && a.Verdict != want {
				r.Fatalf("an already granted run was claimed again %s: want %v or an error, got %v", s.when, want, a.Verdict)
			}
		}
	}

	renew := func() {
		if !r.Leases() {
			return
		}
		a, err := callWithLimits(r, faultyStoreLimits, "a heartbeat "+s.when, c.TryHeartbeatContext, s.held.Beat(kit.Long))
		if err == nil && !a.Renewed {
			r.Fatalf("a heartbeat of the holder %s: want renewed or an error, got lost", s.when)
		}
	}

	finish := func() {
		end := s.ending.End(store.OutcomeFailed, "on purpose")
		a, err := callWithLimits(r, faultyStoreLimits, "a finish "+s.when, c.TryFinishContext, end)
		if err == nil && !a.Recorded && s.mustRecordFinish(r) {
			r.Fatalf("a finish of the holder %s: want recorded or an error, got lost", s.when)
		}
		s.recorded = s.recorded || err == nil
		s.maybeRecorded = s.maybeRecorded || store.IsUnknown(err)
	}

	concurrently(r, finish, renew,
		claim(rivalClaim(r, s.ended, "b"), store.VerdictFinished),
		claim(rivalClaim(r, s.held, "b"), takenVerdict(r)),
		claim(s.held.Req, store.VerdictWon))
}

// verifyRecovered verifies the state of all runs after the outage has ended.
func (s *outage) verifyRecovered(r *kit.Run, c *kit.Client) {
	c.Refused(rivalClaim(r, s.ended, "b"), store.VerdictFinished)
	c.Refused(rivalClaim(r, s.held, "b"), takenVerdict(r))
	wantSameGrant(r, s.held, c.Claim(s.held.Req))
	if r.Leases() {
		c.Renew(s.held, kit.Long)
	}

	c.Record(s.held, store.OutcomeSuccess, "")
	if s.mustRecordFinish(r) {
		c.Record(s.ending, store.OutcomeFailed, "on purpose")
	}
	c.Refused(rivalClaim(r, s.ending, "b"), store.VerdictFinished)

	wantAttempt(r, c, s.ended, store.StatusSuccess, false)
	wantAttempt(r, c, s.held, store.StatusSuccess, false)
	if r.Leases() || s.recorded {
		wantAttempt(r, c, s.ending, store.StatusFailed, false)
	}

	s.verify(r, c)
	if s.inARow < minConsecutiveFailures {
		r.Inconclusive("could not exhaust the store: %s, %d of %d claims succeeded correctly",
			s.when, len(s.all)-s.refused, len(s.all))
	}
	r.Figure("error from a claim "+s.when, "%v", s.lastErr)
}
