package explorer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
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

func newReplay(original *sequence, n int) *replay {
	r := &replay{
		explorers: map[string]*explorer{},
		ids:       map[store.ClaimID]store.ClaimID{{}: {}}, // the zero id stays zero
		tokens:    map[jobToken]store.Token{},
	}
	r.sequence = &sequence{
		r:           original.r,
		isolated:    original.isolated,
		supports:    original.supports,
		started:     time.Now(),
		now:         original.now,
		nowAt:       original.nowAt,
		prefix:      original.r.Job(fmt.Sprintf("r%d ", n)),
		pickProcess: func(int) int { return r.current.process },
	}
	return r
}

// send adapts and sends an action. It omits an action that depends on a grant that was removed.
func (r *replay) send(a action) {
	r.current = a
	e := r.explorer()

	switch q := a.request.(type) {
	case time.Duration:
		e.sleep(q)
	case store.ClaimRequest:
		j := r.job(q.Job)
		won := e.sendClaim(j, r.claim(q))
		if won && a.token != 0 {
			r.tokens[jobToken{job: j, token: a.token}] = r.actions[len(r.actions)-1].token
		}
	case reusedID:
		claim := r.claim(store.ClaimRequest(q))
		hasID := func(g kit.Grant) bool { return g.Req.ID == claim.ID }
		for _, j := range e.jobs {
			if slices.ContainsFunc(e.openGrants(j), hasID) {
				e.sendReusedID(claim)
			}
		}
	case store.HeartbeatRequest:
		if j := r.job(q.Job); len(j.grants) > 0 {
			q.Job = j.name
			q.Token = r.token(j, q.Token)
			e.heartbeat(j, q)
		}
	case store.FinishRequest:
		if j := r.job(q.Job); len(j.grants) > 0 {
			q.Job = j.name
			q.Token = r.token(j, q.Token)
			q.ID = r.id(q.ID)
			e.finish(j, q)
		}
	case store.PauseRequest:
		j := r.job(q.Job)
		q.Job = j.name
		if q.Until != 0 && q.Until != store.Forever {
			q.Until += time.Since(a.at).Milliseconds()
		}
		e.pause(j, q)
	case store.PruneRequest:
		e.prune(r.prune(q))
	case store.PutControlRequest:
		e.putRecords(convert(q.Records, r.record)...)
	case store.GetControlRequest:
		q.Keys = convert(q.Keys, r.name)
		q.Prefix = r.name(q.Prefix)
		e.readRecords(q)
	case store.UnfinishedRequest:
		e.readUnfinished(convert(q.Jobs, r.name))
	case store.HistoryRequest:
		e.readHistory(r.job(q.Job), q.Limit)
	case store.JobsRequest:
		q.Jobs = convert(q.Jobs, r.name)
		e.readJobs(q)
	}
}

// explorer returns the explorer for the namespace of the current action.
func (r *replay) explorer() *explorer {
	in := r.current.in
	if r.explorers[in.namespace] == nil {
		r.explorers[in.namespace] = r.newExplorer(in.namespace, in.clients...)
	}
	return r.explorers[in.namespace]
}

func (r *replay) name(recorded string) string {
	return strings.Replace(recorded, r.current.in.prefix, r.prefix, 1)
}

func (r *replay) job(recorded string) *job {
	if j := r.explorer().findJob(r.name(recorded)); j != nil {
		return j
	}
	return r.explorer().newJob(r.name(recorded))
}

func (r *replay) id(recorded store.ClaimID) store.ClaimID {
	if _, ok := r.ids[recorded]; !ok {
		r.ids[recorded] = store.NewClaimID()
	}
	return r.ids[recorded]
}

// token returns the replay's token for a recorded one. A token that drawGrant made wrong on purpose
// keeps its distance from the granted token.
func (r *replay) token(j *job, recorded store.Token) store.Token {
	for _, distance := range []store.Token{0, 1, -1, 1 << 32} {
		if token, ok := r.tokens[jobToken{job: j, token: recorded - distance}]; ok {
			return max(1, token+distance)
		}
	}

	for granted, token := range r.tokens {
		if granted.job.name == j.name && granted.token == recorded { // in the other namespace
			return token
		}
	}
	return recorded
}

// claim adapts After to the attempts that remain, and moves narrow bounds with the clock, so that
// the claim is as late or early as it was.
func (r *replay) claim(q store.ClaimRequest) store.ClaimRequest {
	j := r.job(q.Job)
	q.Job = j.name
	q.ID = r.id(q.ID)

	hasID := func(sent store.ClaimRequest) bool { return sent.ID == q.ID }
	if i := slices.IndexFunc(j.claims, hasID); i >= 0 {
		q.After = j.claims[i].After
	} else if r.current.followsLastAttempt {
		q.After = j.rules.lastAttempt(q.Slot)
	}

	elapsed := time.Since(r.current.at).Truncate(time.Millisecond)
	if 0 < q.MaxLate && q.MaxLate < wideBound {
		q.MaxLate += elapsed
	}
	if q.MaxEarly < wideBound {
		q.MaxEarly = max(0, q.MaxEarly-elapsed)
	}
	return q
}

// record renames a control record. If the recorded request had the correct version, the result has
// the version that is correct in the replay.
func (r *replay) record(record store.ControlRecord) store.ControlRecord {
	wasStored := record.Version == r.current.records[record.Key].Version
	record.Key = r.name(record.Key)
	if wasStored {
		record.Version = r.explorer().records[record.Key].Version
	}
	return record
}

// prune adapts a prune request. Before was usually drawn from the store's time or from a token, so
// it becomes the corresponding value of the replay. A Before in the future stays unchanged.
func (r *replay) prune(q store.PruneRequest) store.PruneRequest {
	if q.Before == r.current.now {
		q.Before = r.now
	} else if q.Before < r.current.now {
		before := store.Token(q.Before)
		for _, named := range q.Jobs {
			before = max(before, r.token(r.job(named.Job), store.Token(q.Before)))
		}
		q.Before = min(r.now, int64(before))
	}

	q.Jobs = convert(q.Jobs, func(named store.PruneJob) store.PruneJob {
		named.Job = r.job(named.Job).name
		if named.Record.Key != "" {
			named.Record = r.record(named.Record)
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
