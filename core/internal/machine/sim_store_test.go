package machine

import (
	"context"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/storecall"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// simStore wraps the reference store with a clock that can jump and with outages.
type simStore struct {
	world       *simWorld
	model       *model.Store
	offset      int64 // its clock − true time
	setBackAt   int64 // true time when its clock last went back
	disturbedAt int64 // true time of the last fault that affected the store
	jumpedAt    int64 // true time when its clock last jumped

	outage simOutage
	until  int64    // true time when the outage ends
	held   []func() // requests that wait for a stalled store or a hanging commit

	commit         simCommit   // the commit that hangs, during outageCommitHangs
	plannedCommits []simCommit // each hangs the next write that it matches
	backdatedBy    int64       // how far its clock is set back while it applies the write of a hanging commit

	// The latest outage, in true time; zero if it spared reads or followed another fault of the store.
	blackout struct{ from, until int64 }
}

// simOutage is a kind of store outage.
type simOutage uint8

const (
	outageRefuses     simOutage = iota + 1 // calls fail immediately with ErrNotApplied
	outageSilent                           // requests are dropped
	outageMute                             // requests are applied, but responses are dropped
	outageStalled                          // requests are applied when the outage ends
	outageLocked                           // reads succeed and writes are refused
	outageCommitHangs                      // the writes of one job wait for a commit; see simCommit
)

func (o simOutage) String() string {
	return [...]string{
		"", "refuses connections", "drops requests", "applies requests but drops responses", "stalls",
		"is locked against writes", "blocks the writes of one job",
	}[o]
}

func newSimStore(w *simWorld) *simStore {
	s := &simStore{world: w, offset: int64(w.plan.storeSkew)}
	opt := model.Options{Fault: w.plan.fault, Now: func() time.Time { return time.UnixMilli(s.now()) }}
	if w.plan.kind == store.KindClaimOnly {
		c := w.plan.claimOnly
		opt.ClaimOnly = &c
	}
	s.model = model.New(opt)
	return s
}

// trueTime returns the true time in Unix milliseconds.
func (w *simWorld) trueTime() int64 { return (simEpoch + w.now) / int64(time.Millisecond) }

// now returns the store's clock in Unix milliseconds.
func (s *simStore) now() int64 { return s.clockAt(s.world.now - s.backdatedBy) }

// clockAt returns the store's clock at the given true time, if it has not jumped since.
func (s *simStore) clockAt(t int64) int64 { return (simEpoch + t + s.offset) / int64(time.Millisecond) }

func (s *simStore) down() bool { return s.outage != 0 }

func (s *simStore) fail(how simOutage, d time.Duration) {
	s.world.record(simEntry{actor: "store", what: "is unavailable for {d}: it {text}", d: d, text: how.String()})
	s.outage = how
	s.until = s.world.now + int64(d)

	s.blackout.from = 0
	s.blackout.until = 0
	sparesReads := how == outageLocked || how == outageCommitHangs
	if !sparesReads && s.world.now-s.disturbedAt > int64(s.world.plan.maxLease()+time.Minute) {
		s.blackout.from = s.world.now
		s.blackout.until = s.until
	}
	s.disturbedAt = s.world.now

	s.world.after(d, func() {
		if s.outage != 0 && s.world.now >= s.until {
			s.restore()
		}
	})
}

func (s *simStore) restore() {
	s.outage = 0
	s.disturbedAt = s.world.now
	s.world.record(simEntry{actor: "store", what: "is back"})

	held := s.held
	s.held = nil
	for _, apply := range held {
		apply()
	}
}

// jump moves the store's clock. A forward jump expires leases early, so their holders are exempt
// from the lease invariants until they next renew.
func (s *simStore) jump(by time.Duration) {
	s.endCommit()
	s.world.record(simEntry{actor: "store", what: "has its clock moved by {d}", d: by})
	s.offset += int64(by)
	s.disturbedAt = s.world.now
	s.jumpedAt = s.world.now
	s.world.coverage.StoreJumps++
	s.world.operator.updatePauseEnds()

	if by < 0 {
		s.setBackAt = s.world.now
	}
	if by > 0 {
		for _, l := range s.world.ledger {
			l.markClockJump()
		}
	}
}

func (s *simStore) heal() {
	if s.outage != 0 {
		s.restore()
	}
	if d := time.Duration(-s.offset); d.Abs() > time.Second {
		s.jump(d)
	}
}

// receive handles a request that has reached the store, according to the current outage.
func (s *simStore) receive(c *simCall, f simFate) {
	if s.startPlannedCommit(c, f) {
		return
	}

	c.metOutage = s.down() && !c.faulty
	switch s.outage {
	case outageRefuses:
		c.refused = true
		s.world.after(f.responseDelay, func() { c.resolve(c.fail(errSimRefused)) })
		return
	case outageSilent:
		c.markFaulty()
		c.awaitDeadline()
		return
	case outageMute:
		c.markFaulty()
		f.responseLost = true
		f.callerErr = nil
	case outageStalled:
		s.hold(c, func() { c.applyAndRespond(f) })
		return
	case outageCommitHangs:
		if !c.isRead() && c.job == s.commit.job {
			s.awaitCommit(c, f)
			return
		}
	case outageLocked:
		if !c.isRead() {
			c.refused = true
			s.world.after(f.responseDelay, func() { c.resolve(c.fail(errSimLocked)) })
			return
		}
	}
	c.applyAndRespond(f)
}

// hold leaves c without a response, and calls apply when the outage ends.
func (s *simStore) hold(c *simCall, apply func()) {
	c.markFaulty()
	s.held = append(s.held, apply)
	c.awaitDeadline()
}

var simContext = context.Background()

func (s *simStore) claim(p *simProcess, c *simCall, req store.ClaimRequest) (store.ClaimAnswer, error) {
	l := s.ledgerOf(req.Job)
	notOwed := l.whyNotOwed(p, &req)
	ans, err := s.model.Claim(simContext, req)
	l.checkClaimResponse(p, c, &req, &ans, err)

	if r := l.runs[req.Slot]; r != nil && notOwed != "" {
		r.notOwed = notOwed
	}
	return ans, err
}

func (s *simStore) heartbeat(c *simCall, req store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	ans, err := s.model.Heartbeat(simContext, req)
	s.ledgerOf(req.Job).checkHeartbeatResponse(c, &req, &ans, err)
	return ans, err
}

func (s *simStore) finish(c *simCall, req store.FinishRequest) (store.FinishAnswer, error) {
	ans, err := s.model.Finish(simContext, req)
	s.ledgerOf(req.Job).checkFinishResponse(c, &req, &ans, err)
	return ans, err
}

func (s *simStore) unfinished(names []string) (store.UnfinishedAnswer, error) {
	ans, err := s.model.Unfinished(simContext, store.UnfinishedRequest{Jobs: names})
	if err != nil {
		s.world.fail(ruleValid, s.world.now, "", 0, "recall: %v", err)
	}

	for _, l := range s.world.ledger {
		if names == nil || slices.Contains(names, l.job) {
			l.checkRecallResponse(ans.Runs)
		}
	}
	return ans, err
}

func (s *simStore) history(job string, limit int) (store.HistoryAnswer, error) {
	ans, err := s.model.History(simContext, store.HistoryRequest{Job: job, Limit: limit})
	if err != nil {
		s.world.fail(ruleValid, s.world.now, job, 0, "history: %v", err)
	}
	s.ledgerOf(job).checkHistoryResponse(ans.Attempts, limit)

	if !s.world.plan.reportsExpiry() {
		for i := range ans.Attempts {
			ans.Attempts[i].ExpiredAt = 0
		}
	}
	return ans, err
}

// jobs serves a jobs query as the driver does, with the control records.
func (s *simStore) jobs(names ...string) storecall.JobsResult {
	r, err := storecall.ReadJobs(simContext, s.model, store.JobsRequest{Jobs: names})
	if err != nil {
		s.world.fail(ruleValid, s.world.now, "", 0, "jobs query: %v", err)
	}

	for _, name := range names {
		s.ledgerOf(name).clampLeases(s.now())
	}
	return r
}

func (s *simStore) ledgerOf(job string) *simLedger { return s.world.ledger[s.world.jobNo[job]] }
