package machine

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// This file simulates a commit that hangs, as on a frozen disk. The store decides a write when it
// arrives. Until the commit ends, the job's other writes wait, and reads do not show the write.
//
// Nothing can change the job meanwhile, so the simulation applies the write only when the commit ends,
// with the store's clock set back to the write's arrival. The ledger therefore always matches the reads.

// simCommit is a commit that hangs, or that is planned to.
type simCommit struct {
	kind   simWriteKind
	job    string // empty if the write of any job may hang
	length time.Duration

	// cancelsWaiters makes the store drop a waiting write once its caller has timed out. Otherwise the
	// store applies every waiting write when the commit ends.
	cancelsWaiters bool
}

// simWriteKind classifies the writes whose commit can hang.
type simWriteKind uint8

const (
	writeNothing simWriteKind = iota // a read, a control record, or a claim that cannot be granted
	writeScheduled
	writeCatchUp
	writeRetry
	writeManual
	writeTakeover
	writeHeartbeat
	writeFinish
)

func (k simWriteKind) String() string {
	return [...]string{"", "scheduled claim", "catch-up", "retry", "manual claim", "takeover", "heartbeat", "finish"}[k]
}

// planHangingCommit makes the commit of a later write hang. It chooses the kind of write first, because
// otherwise nearly every such write would be a heartbeat or a claim of the most frequent job.
func planHangingCommit(w *simWorld, r *rand.Rand) {
	commit := simCommit{
		kind: oneOf(r,
			writeScheduled, writeScheduled, writeScheduled, writeCatchUp, writeRetry,
			writeManual, writeTakeover, writeHeartbeat, writeFinish,
		),
		length:         oneOf(r, shortBiased(r, time.Minute), between(r, time.Minute, 3*time.Minute), shortBiased(r, 8*time.Minute)),
		cancelsWaiters: r.IntN(2) == 0,
	}
	if commit.kind == writeScheduled {
		commit.job = oneOf(r, w.ledger...).job
	}

	w.store.plannedCommits = append(w.store.plannedCommits, commit)
}

// classifyWrite returns the kind of the call c, which is arriving at the store.
func (s *simStore) classifyWrite(c *simCall) simWriteKind {
	switch {
	case c.verb == "heartbeat":
		return writeHeartbeat
	case c.verb == "finish":
		return writeFinish
	case c.claim == nil || !s.ledgerOf(c.job).mayGrant(c.claim):
		return writeNothing
	case c.claim.Reason == store.ReasonTakeover:
		return writeTakeover
	case c.claim.ByHand:
		return writeManual
	case retryNumberOf(c.claim) > 0:
		return writeRetry
	case c.claim.Reason == store.ReasonCatchUp:
		return writeCatchUp
	}
	return writeScheduled
}

// mayGrant reports whether req is likely to get a new grant. It only aims the fault, and need not be exact.
func (l *simLedger) mayGrant(req *store.ClaimRequest) bool {
	now := l.world.store.now()
	if slices.ContainsFunc(l.open, func(r *simRun) bool { return r.blocks(req, now) }) {
		return false
	}

	r := l.runs[req.Slot]
	if r == nil {
		return req.Slot > l.newest
	}
	return !r.ended && !r.live(now) && req.After == r.last().number
}

// startPlannedCommit makes the commit of c hang if a planned commit matches c, and reports whether it did.
func (s *simStore) startPlannedCommit(c *simCall, f simFate) bool {
	w := s.world
	if len(s.plannedCommits) == 0 || s.down() || w.healed {
		return false
	}

	kind := s.classifyWrite(c)
	i := slices.IndexFunc(s.plannedCommits, func(planned simCommit) bool {
		matchesJob := planned.job == "" || planned.job == c.job
		return planned.kind == kind && matchesJob
	})
	if i < 0 {
		return false
	}

	s.commit = s.plannedCommits[i]
	s.commit.job = c.job
	s.plannedCommits = slices.Delete(s.plannedCommits, i, i+1)
	w.record(simEntry{actor: "store", what: "decides a {text} of " + c.p.name + ", whose commit hangs", job: c.job, text: kind.String()})
	s.fail(outageCommitHangs, s.commit.length)

	arrivedAt := w.now
	c.metOutage = !c.faulty
	s.hold(c, func() {
		s.backdatedBy = w.now - arrivedAt
		grants := w.coverage.Grants
		c.applyAndRespond(f)
		s.backdatedBy = 0

		w.coverage.countHungCommit(kind, w.coverage.Grants > grants)
	})
	return true
}

// awaitCommit makes the write c wait for the hanging commit of its job.
func (s *simStore) awaitCommit(c *simCall, f simFate) {
	cancelsWaiters := s.commit.cancelsWaiters
	s.world.coverage.WritesBehindCommit++
	s.hold(c, func() {
		isAbandoned := c.done || c.p.dead
		if !isAbandoned || !cancelsWaiters {
			c.applyAndRespond(f)
		}
	})
}

// endCommit ends a hanging commit early. It precedes what would change the write's decision without
// waiting for the commit: a jump of the store's clock, or an operator's change of a pause.
func (s *simStore) endCommit() {
	if s.outage == outageCommitHangs {
		s.restore()
	}
}

func (c *simCoverage) countHungCommit(kind simWriteKind, wasGranted bool) {
	switch {
	case kind == writeHeartbeat:
		c.HungHeartbeats++
	case kind == writeFinish:
		c.HungFinishes++
	case !wasGranted:
	case kind == writeScheduled:
		c.HungGrants++
	case kind == writeCatchUp:
		c.HungCatchUps++
	case kind == writeRetry:
		c.HungRetries++
	case kind == writeManual:
		c.HungManualRuns++
	case kind == writeTakeover:
		c.HungTakeovers++
	}
}
