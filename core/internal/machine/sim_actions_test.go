package machine

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/storecall"
	"github.com/anarchon-go/anarchon/core/store"
)

// do executes an action of the machine. Like the driver, it reads the run's fields now and not when
// the request arrives.
func (p *simProcess) do(a Action) {
	w, r := p.world, a.Attempt
	switch a.Kind {
	case DoClaim:
		r := a.Claim
		req := p.m.ClaimRequest(r)
		p.checkClaim(r, &req)
		w.faults.onClaim(p.node)
		w.record(simEntry{
			actor: p.name,
			what:  "claims as {text} after attempt {n} (id {id})",
			job:   req.Job,
			slot:  req.Slot,
			n:     int64(req.After),
			id:    req.ID,
			text:  req.Reason.String(),
		})

		call := p.call("claim", req.Job, a.Timeout, func(c *simCall) simReply {
			ans, err := w.store.claim(p, c, req)
			return func(m *Machine, now Instant) { p.claimAnswered(m, now, r, &req, ans, err) }
		}, func(err error) simReply {
			return func(m *Machine, now Instant) { p.claimAnswered(m, now, r, &req, store.ClaimAnswer{}, err) }
		})
		call.claim = &req
		call.sentMillis = p.instant().Millis()
		call.followsFailure = p.view(req.Job).failedRecently()
	case DoHeartbeat:
		req := p.m.HeartbeatRequest(r)
		p.checkBeat(r)
		p.call("heartbeat", req.Job, a.Timeout, func(c *simCall) simReply {
			ans, err := w.store.heartbeat(c, req)
			return func(m *Machine, now Instant) { p.beatAnswered(m, now, r, ans, err) }
		}, func(err error) simReply {
			return func(m *Machine, now Instant) { p.beatAnswered(m, now, r, store.HeartbeatAnswer{}, err) }
		})
	case DoFinish:
		req := p.m.FinishRequest(r)
		p.checkFinish(r, &req)
		w.record(simEntry{actor: p.name, what: "finishes it as {text}", job: req.Job, slot: req.Slot, text: req.Outcome.String()})
		p.call("finish", req.Job, a.Timeout, func(c *simCall) simReply {
			ans, err := w.store.finish(c, req)
			return func(m *Machine, now Instant) { p.finishAnswered(m, now, r, ans, err) }
		}, func(err error) simReply {
			return func(m *Machine, now Instant) { p.finishAnswered(m, now, r, store.FinishAnswer{}, err) }
		})
	case DoRecall:
		p.checkRecall()
		names := slices.Clone(a.Names)
		p.call("recall", "", a.Timeout, func(*simCall) simReply {
			ans, err := w.store.unfinished(names)
			p.recordLeasesShown(names)
			return func(m *Machine, now Instant) { p.recallAnswered(m, now, ans, err) }
		}, func(err error) simReply {
			return func(m *Machine, now Instant) { p.recallAnswered(m, now, store.UnfinishedAnswer{}, err) }
		})
	case DoHistory:
		read := a.History
		p.call("history", read.Request.Job, a.Timeout, func(*simCall) simReply {
			ans, err := w.store.history(read.Request.Job, read.Request.Limit)
			return func(m *Machine, now Instant) { p.historyAnswered(m, now, read, ans, err) }
		}, func(err error) simReply {
			return func(m *Machine, now Instant) { p.historyAnswered(m, now, read, store.HistoryAnswer{}, err) }
		})
	case DoJobs:
		p.call("jobs", "", a.Timeout, func(*simCall) simReply {
			r := w.store.jobs(a.Query.Names()...)
			w.recordRead(simRead{p: p}, a.Query.Names())
			p.recordLeasesShown(a.Query.Names())
			return func(m *Machine, now Instant) { p.jobsAnswered(m, now, a.Query, r, nil) }
		}, func(err error) simReply {
			return func(m *Machine, now Instant) { p.jobsAnswered(m, now, a.Query, storecall.JobsResult{}, err) }
		})
	case DoLastAttempts:
		p.readLastAttempts(a.Query, a.Timeout)
	case DoOpenSlots:
		p.readOpenSlots(a.Open, a.Timeout)
	case DoReadControl, DoWriteControl:
		p.doControl(a)
	case DoNotify:
		p.checkNotice(a.Notice)
	case DoReply:
		p.checkReply(a.Caller, a.Cause)
	case DoStart:
		p.startHandler(r)
	case DoCancel:
		if h := p.handler(r); h != nil {
			h.cancel(a.Cause)
		}
	case DoEvent:
		p.event(a.Event)
	}
}

func (p *simProcess) startHandler(r *Attempt) {
	d := p.world.storedRun(p.m.RunInfo(r))
	h := &simHandler{p: p, r: r, run: d, beganAt: p.world.now, beganWall: p.instant().Wall, renewedAt: p.checks.sent[r.id]}

	work := p.world.plan.jobs[p.world.jobNo[d.Job]].work.draw(p.world, &d)
	if p.world.healed {
		work = simWork{takes: work.takes % time.Second, obeys: obeysWithNil}
	}
	h.endAt = p.world.now + int64(work.takes)
	h.result = work.result
	h.obeys = work.obeys

	p.world.record(simEntry{
		actor: p.name,
		what:  "starts the handler of attempt {n}; its work takes {d}",
		job:   d.Job,
		slot:  d.Slot,
		n:     int64(d.Attempt),
		d:     work.takes,
	})
	p.checkRetryStart(r, p.m.RunInfo(r))
	p.checkClosedStart(r)
	p.checkStart(h)
	if p.world.violation != nil {
		return
	}

	p.handlers = append(p.handlers, h)
	h.schedule()
	p.world.faults.onHandlerStart(p.node, work.takes)
}

func (p *simProcess) claimAnswered(m *Machine, now Instant, r *Claim, req *store.ClaimRequest, ans store.ClaimAnswer, err error) {
	if err != nil {
		p.world.record(simEntry{actor: p.name, what: "gets no response to its claim: {err}", job: req.Job, slot: req.Slot, err: err})
	} else {
		p.world.record(simEntry{
			actor: p.name,
			what:  "receives the verdict {text} (attempt {n}, {d} left)",
			job:   req.Job,
			slot:  req.Slot,
			text:  ans.Verdict.String(),
			n:     int64(ans.Attempt),
			d:     ans.Left,
		})
	}

	p.recordClaimResponse(req, &ans, err)
	m.ClaimAnswered(now, r, ans, err)
}

func (p *simProcess) beatAnswered(m *Machine, now Instant, r *Attempt, ans store.HeartbeatAnswer, err error) {
	if err != nil || !ans.Renewed {
		text := "its heartbeat is refused: lost"
		if err != nil {
			text = "gets no response to its heartbeat: {err}"
		}
		p.world.record(simEntry{actor: p.name, what: text, job: r.job.spec.Name, slot: r.slot, err: err})
	}

	if took := time.Duration(p.world.now - p.checks.sent[r.id]); err == nil && ans.Renewed && took > 100*time.Millisecond {
		p.world.record(simEntry{
			actor: p.name,
			what:  "its heartbeat is renewed, {d} after it was sent",
			job:   r.job.spec.Name,
			slot:  r.slot,
			d:     took,
		})
	}

	p.recordHeartbeatResponse(r, &ans, err)
	m.HeartbeatAnswered(now, r, ans, err)
}

func (p *simProcess) finishAnswered(m *Machine, now Instant, r *Attempt, ans store.FinishAnswer, err error) {
	text := "receives confirmation that the finish is recorded"
	switch {
	case err != nil:
		text = "gets no response to its finish: {err}"
		if a := p.view(r.job.spec.Name).ledger.ids[r.id]; a != nil {
			a.finishFailed = true
		}
	case !ans.Recorded:
		text = "receives the response that the run was lost"
	}

	p.world.record(simEntry{actor: p.name, what: text, job: r.job.spec.Name, slot: r.slot, err: err})
	m.FinishAnswered(now, r, ans, err)
}

func (p *simProcess) recallAnswered(m *Machine, now Instant, ans store.UnfinishedAnswer, err error) {
	if err != nil {
		p.world.record(simEntry{actor: p.name, what: "gets no response to its recall: {err}", err: err, verboseOnly: true})
	}
	p.recordRecallResponse(&ans, err)
	m.RecallAnswered(now, ans, err)
}

func (p *simProcess) historyAnswered(m *Machine, now Instant, read *HistoryRead, ans store.HistoryAnswer, err error) {
	if err != nil {
		p.world.record(simEntry{
			actor:       p.name,
			what:        "gets no response to its history request: {err}",
			job:         read.Request.Job,
			err:         err,
			verboseOnly: true,
		})
	} else {
		p.world.record(simEntry{
			actor: p.name,
			what:  "receives the history: {n} attempts, the newest {text}",
			job:   read.Request.Job,
			n:     int64(len(ans.Attempts)),
			text:  simNewest(ans.Attempts),
		})
	}
	m.HistoryAnswered(now, read, ans, err)
}

func (p *simProcess) jobsAnswered(m *Machine, now Instant, q *JobsQuery, r storecall.JobsResult, err error) {
	p.checks.jobsFailures++
	if err == nil {
		p.checks.jobsFailures = 0
	}

	for _, name := range q.Names() {
		p.world.record(simEntry{actor: p.name, what: "its jobs query returns: {err}", job: name, err: err, verboseOnly: err == nil})
		if err == nil {
			p.view(name).readAt = q.sent.Millis()
		} else if p.checks.jobsFailures >= maxJobsQueryFailures {
			p.view(name).decidedBlindly = p.view(name).prev(now.Millis())
		}
	}

	for _, state := range r.States.Jobs {
		if state.Granted {
			v := p.view(state.Job)
			v.newestRead = state.Newest
			v.scheduleRead = state.Schedule
		}
	}

	m.JobsAndRecordsAnswered(now, q, r.States, r.Records, err)
}

func simNewest(attempts []store.Attempt) string {
	if len(attempts) == 0 {
		return "none"
	}
	a := &attempts[0]
	return simSlot(a.Slot) + " from " + simSlot(a.StartedAt) + " to " + simSlot(a.EndedAt)
}
