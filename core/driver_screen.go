package core

import (
	"context"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/screen"
	"github.com/anarchon-go/anarchon/core/store"
)

// screener lets an instance that mostly loses read the state of its due jobs, and send only the
// claims that the read does not resolve; see package screen. The machine does not see the read. It
// receives one response per claim, and a resolved claim has the response that the store would have
// given. Only the driver's goroutine uses a screener.
type screener struct {
	policy     screen.Policy
	candidates map[time.Duration][]heldClaim // the claims that await their read, by timeout
	readBy     time.Duration                 // monotonic time at which the candidates are read even if unanswered is not 0
	unanswered int                           // screenable claims that are being read or await the store's response

	observed storeMethod[*claim, store.ClaimRequest, store.ClaimAnswer] // claimMethod, but also updates the screener
}

// heldClaim is a claim that the machine counts as in flight, but that has not been sent yet.
type heldClaim struct {
	claim *claim
	req   store.ClaimRequest
}

// newScreener returns nil for a store that cannot batch claims or report the state of jobs.
func newScreener(st store.Store, batches store.Batches) *screener {
	if _, ok := st.(store.JobsRecaller); !ok || batches.Claim == nil {
		return nil
	}
	s := &screener{candidates: make(map[time.Duration][]heldClaim), observed: claimMethod}
	s.observed.deliver = func(m *machine, now instant, c *claim, ans store.ClaimAnswer, err error) {
		s.unanswered--
		if err == nil {
			s.policy.RecordClaim(screen.Resolvable(&ans, c.job.fingerprint()))
		}
		m.claimAnswered(now, c, ans, err)
	}
	return s
}

// performClaim executes a doClaim action. A claim that may be screened is held until sendHeldClaims.
func (d *driver) performClaim(a *action) {
	s, req := d.screener, d.m.claimRequest(a.claim)
	switch {
	case s == nil || !d.m.permitsScreening() || !a.claim.isScreenable():
		sendBatched(d, d.batches.Claim, maxClaimBatch, a.timeout, &claimMethod, a.claim, req)
	case s.policy.ShouldRead(d.actionsAt, d.actionsLeft+len(s.candidates[a.timeout])) && a.claim.readTimeout(a.timeout) >= screen.MinReadTimeout:
		wait := min(a.claim.readTimeout(a.timeout), a.claim.job.spec.Timing.Jitter)
		if by := d.actionsAt + wait; len(s.candidates) == 0 || by < s.readBy {
			s.readBy = by
		}
		held := s.candidates[a.timeout]
		if held == nil {
			held = make([]heldClaim, 0, min(d.actionsLeft, maxClaimBatch))
		}
		s.candidates[a.timeout] = append(held, heldClaim{a.claim, req})
	default:
		s.unanswered++
		sendBatched(d, d.batches.Claim, maxClaimBatch, a.timeout, &s.observed, a.claim, req)
	}
}

// sendHeldClaims queues the reads for the claims that performClaim held, or the claims themselves if
// they turned out to be too few. It returns the time after which it must be called again.
//
// The reads wait, for a limited time, until earlier claims are answered. While claims queue in the
// store, a read would find the slots open, and the claims after it would lengthen that queue.
func (d *driver) sendHeldClaims() time.Duration {
	s := d.screener
	if s == nil || len(s.candidates) == 0 {
		return never
	}
	if wait := s.readBy - d.actionsAt; wait > 0 && s.unanswered > 0 && !d.m.stopping {
		return wait
	}
	for timeout, all := range s.candidates {
		s.unanswered += len(all)
		for held := range slices.Chunk(all, maxClaimBatch) {
			if len(held) < screen.MinBatch || d.m.stopping {
				d.queueClaims(timeout, held)
				continue
			}
			names, readTimeout := make([]string, len(held)), timeout
			for i := range held {
				names[i] = held[i].req.Job
				readTimeout = min(readTimeout, held[i].claim.readTimeout(timeout))
			}
			send(d, readTimeout, &screenMethod, screenedBatch{d, timeout, held}, store.JobsRequest{Jobs: names})
		}
	}
	clear(s.candidates)
	return never
}

// queueClaims queues held claims for sending, or withdraws them if the scheduler is stopping.
func (d *driver) queueClaims(timeout time.Duration, held []heldClaim) {
	for i, h := range held {
		if d.m.stopping {
			d.screener.unanswered--
			d.inbox.put(inputFunc(func(m *machine, _ instant) { m.withdrawClaim(h.claim) }))
			continue
		}
		d.actionsLeft = len(held) - i
		sendBatched(d, d.batches.Claim, maxClaimBatch, timeout, &d.screener.observed, h.claim, h.req)
	}
}

// screenedBatch holds the claims that wait for one read.
type screenedBatch struct {
	driver  *driver
	timeout time.Duration // of the claims; it starts when they are sent
	held    []heldClaim
}

var screenMethod = storeMethod[screenedBatch, store.JobsRequest, store.JobsAnswer]{
	func(s store.Store, ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
		return store.Jobs(ctx, s, req)
	},
	screenAnswered,
}

// screenAnswered delivers the claims that a read resolves, and queues the others. An error is not
// passed to the machine, because the claims will show whether the store is unavailable.
func screenAnswered(m *machine, now instant, b screenedBatch, ans store.JobsAnswer, err error) {
	d, s := b.driver, b.driver.screener
	if err != nil {
		s.policy.RecordFailure(time.Duration(now.mono))
	}
	if err != nil || !m.permitsScreening() {
		d.queueClaims(b.timeout, b.held)
		return
	}
	states := statesByName(ans.Jobs)
	open := b.held[:0]
	for _, h := range b.held {
		var answer store.ClaimAnswer
		var resolved bool
		if state := states[h.req.Job]; state != nil {
			answer, resolved = screen.Resolve(&h.req, state, ans.Now)
		}
		if resolved {
			s.unanswered--
			s.policy.RecordClaim(true)
			m.claimAnswered(now, h.claim, answer, nil)
		} else {
			open = append(open, h)
		}
	}
	s.policy.RecordRead(time.Duration(now.mono), len(b.held), len(b.held)-len(open))
	d.queueClaims(b.timeout, open)
}
