package explorer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// action is one request with all its pages, or a wait. It holds what a replay needs to adapt the
// request to other jobs and a later time.
type action struct {
	request any // a request of package store, a reusedID or a time.Duration
	in      *explorer
	process int // index in explorer.clients
	at      time.Time
	now     int64                          // sequence.now before the request
	records map[string]store.ControlRecord // explorer.records before the request
	token   store.Token                    // of the response to a claim
	// followsLastAttempt is true for a claim whose After named the last attempt of its run.
	followsLastAttempt bool
}

// begin records an action, and returns the process that must send it.
func (e *explorer) begin(request any) *kit.Client {
	process := e.pickProcess(len(e.clients))
	e.actions = append(e.actions, action{
		request: request,
		in:      e,
		process: process,
		at:      time.Now(),
		now:     e.now,
		records: maps.Clone(e.records),
	})
	return e.clients[process]
}

// isLeftover reports whether a job or control record belongs to a sequence before this replay.
func (s *sequence) isLeftover(name string) bool {
	return strings.HasPrefix(name, s.r.Job("")) && !strings.HasPrefix(name, s.prefix)
}

// replay sends recorded actions again, with new job names, control keys and claim ids. The checkers
// verify the responses from an empty state, so any subset of a sequence is a valid test.
type replay struct {
	*sequence
	current   action
	explorers map[string]*explorer            // by namespace
	ids       map[store.ClaimID]store.ClaimID // from recorded to new
	tokens    map[jobToken]store.Token        // from recorded to new
}

type jobToken struct {
	job   *job
	token store.Token
}

func newReplay(of *sequence, n int) *replay {
	p := &replay{
		explorers: map[string]*explorer{},
		ids:       map[store.ClaimID]store.ClaimID{{}: {}}, // the zero id stays zero
		tokens:    map[jobToken]store.Token{},
	}
	p.sequence = &sequence{
		r:           of.r,
		isolated:    of.isolated,
		supports:    of.supports,
		started:     time.Now(),
		now:         of.now,
		nowAt:       of.nowAt,
		prefix:      of.r.Job(fmt.Sprintf("r%d ", n)),
		pickProcess: func(int) int { return p.current.process },
	}
	return p
}

// send adapts and sends an action. It omits an action that depends on a grant that was removed.
func (p *replay) send(a action) {
	p.current = a
	e := p.explorer()

	switch q := a.request.(type) {
	case time.Duration:
		e.sleep(q)
	case store.ClaimRequest:
		j := p.job(q.Job)
		won := e.sendClaim(j, p.claim(q))
		if won && a.token != 0 {
			p.tokens[jobToken{job: j, token: a.token}] = p.actions[len(p.actions)-1].token
		}
	case reusedID:
		claim := p.claim(store.ClaimRequest(q))
		hasID := func(g kit.Grant) bool { return g.Req.ID == claim.ID }
		for _, j := range e.jobs {
			if slices.ContainsFunc(e.openGrants(j), hasID) {
				e.sendReusedID(claim)
			}
		}
	case store.HeartbeatRequest:
		if j := p.job(q.Job); len(j.grants) > 0 {
			q.Job = j.name
			q.Token = p.token(j, q.Token)
			e.heartbeat(j, q)
		}
	case store.FinishRequest:
		if j := p.job(q.Job); len(j.grants) > 0 {
			q.Job = j.name
			q.Token = p.token(j, q.Token)
			q.ID = p.id(q.ID)
			e.finish(j, q)
		}
	case store.PauseRequest:
		j := p.job(q.Job)
		q.Job = j.name
		if q.Until != 0 && q.Until != store.Forever {
			q.Until += time.Since(a.at).Milliseconds()
		}
		e.pause(j, q)
	case store.PruneRequest:
		e.prune(p.prune(q))
	case store.PutControlRequest:
		e.putRecords(convert(q.Records, p.record)...)
	case store.GetControlRequest:
		q.Keys = convert(q.Keys, p.name)
		q.Prefix = p.name(q.Prefix)
		e.readRecords(q)
	case store.UnfinishedRequest:
		e.readUnfinished(convert(q.Jobs, p.name))
	case store.HistoryRequest:
		e.readHistory(p.job(q.Job), q.Limit)
	case store.JobsRequest:
		q.Jobs = convert(q.Jobs, p.name)
		e.readJobs(q)
	}
}

// explorer returns the explorer for the namespace of the current action.
func (p *replay) explorer() *explorer {
	in := p.current.in
	if p.explorers[in.namespace] == nil {
		p.explorers[in.namespace] = p.newExplorer(in.namespace, in.clients...)
	}
	return p.explorers[in.namespace]
}

func (p *replay) name(recorded string) string {
	return strings.Replace(recorded, p.current.in.prefix, p.prefix, 1)
}

func (p *replay) job(recorded string) *job {
	if j := p.explorer().findJob(p.name(recorded)); j != nil {
		return j
	}
	return p.explorer().newJob(p.name(recorded))
}

func (p *replay) id(recorded store.ClaimID) store.ClaimID {
	if _, ok := p.ids[recorded]; !ok {
		p.ids[recorded] = store.NewClaimID()
	}
	return p.ids[recorded]
}

// token keeps the distance of a deliberately wrong token from the granted one.
func (p *replay) token(j *job, recorded store.Token) store.Token {
	for _, distance := range []store.Token{0, 1, -1, 1 << 32} {
		if token, ok := p.tokens[jobToken{job: j, token: recorded - distance}]; ok {
			return max(1, token+distance)
		}
	}

	for granted, token := range p.tokens {
		if granted.job.name == j.name && granted.token == recorded { // in the other namespace
			return token
		}
	}
	return recorded
}

// claim adapts After to the attempts that remain, and moves narrow bounds with the clock, so that
// the claim is as late or early as it was.
func (p *replay) claim(q store.ClaimRequest) store.ClaimRequest {
	j := p.job(q.Job)
	q.Job = j.name
	q.ID = p.id(q.ID)

	hasID := func(sent store.ClaimRequest) bool { return sent.ID == q.ID }
	if i := slices.IndexFunc(j.claims, hasID); i >= 0 {
		q.After = j.claims[i].After
	} else if p.current.followsLastAttempt {
		q.After = j.rules.lastAttempt(q.Slot)
	}

	elapsed := time.Since(p.current.at).Truncate(time.Millisecond)
	if 0 < q.MaxLate && q.MaxLate < wideBound {
		q.MaxLate += elapsed
	}
	if q.MaxEarly < wideBound {
		q.MaxEarly = max(0, q.MaxEarly-elapsed)
	}
	return q
}

// record gives the stored version to a record that had the stored version.
func (p *replay) record(record store.ControlRecord) store.ControlRecord {
	wasStored := record.Version == p.current.records[record.Key].Version
	record.Key = p.name(record.Key)
	if wasStored {
		record.Version = p.explorer().records[record.Key].Version
	}
	return record
}

func (p *replay) prune(q store.PruneRequest) store.PruneRequest {
	if q.Before == p.current.now {
		q.Before = p.now
	} else if q.Before < p.current.now {
		before := store.Token(q.Before)
		for _, named := range q.Jobs {
			before = max(before, p.token(p.job(named.Job), store.Token(q.Before)))
		}
		q.Before = min(p.now, int64(before))
	}

	q.Jobs = convert(q.Jobs, func(named store.PruneJob) store.PruneJob {
		named.Job = p.job(named.Job).name
		if named.Record.Key != "" {
			named.Record = p.record(named.Record)
			named.Record.Version = max(1, named.Record.Version)
		}
		return named
	})
	return q
}

// convert applies f to each element. It returns nil for nil, which selects everything in a filter.
func convert[T any](all []T, f func(T) T) (converted []T) {
	for _, item := range all {
		converted = append(converted, f(item))
	}
	return converted
}
