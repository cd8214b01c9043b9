package redisstore

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// jobKeys are how many keys a job has, whatever the strategy.
const jobKeys = 3

// strategy is one way to decide claims: its scripts, and what they are told.
type strategy struct {
	kind store.Kind
	keys func(job string) [jobKeys]string // of a job, by its escaped name

	claim, finish, history *script
	heartbeat, unfinished  *script // nil on claim-only strategies
	pause                  *script // too

	// appendJobs tells of some jobs; nil where that is not cheap.
	appendJobs func(b *Backend, ctx context.Context, answer *store.JobsAnswer, names []string) error

	// extra are the arguments that this strategy's claim has after those of its
	// kind; last those that all its scripts have at their end.
	extra, last []any
}

// newStrategy makes the scripts of a strategy. clock is the text of their part
// "clock".
func newStrategy(s *settings, keys keyspace, clock string) *strategy {
	lua := func(flags string, parts ...string) *script {
		return newScript(clock, flags, append([]string{"clock", "numbers"}, parts...)...)
	}
	if s.strategy == strategyLease {
		verb := func(flags, name, end string, parts ...string) *script {
			s := lua(flags, slices.Concat([]string{"steps", "lease_open"}, parts, []string{name, end})...)
			s.name = name
			return s
		}
		unfinished := verb(flagsAllowOOM, "lease_unfinished", "lease_write", stepFrom, "lease_state", "lease", "lease_gap", "lease_run")
		if !s.create {
			unfinished = verb(flagsNoWrites, "lease_unfinished", "lease_look", stepFrom, "lease_state", "lease", "lease_gap", "lease_run")
		}
		return &strategy{
			kind: store.KindLease, keys: keys.leaseKeys,
			claim:      verb(flagsNone, "lease_claim", "lease_write", "lease_owners", "attempt", stepFrom, "lease_state", "lease_over", "lease", "lease_gap", "lease_run"),
			heartbeat:  verb(flagsAllowOOM, "lease_heartbeat", "lease_write", stepFrom, "lease_state", "lease"),
			finish:     verb(flagsAllowOOM, "lease_finish", "lease_write", "attempt", stepFrom, "lease_state", "lease", "lease_run"),
			pause:      lua(flagsAllowOOM, "lease_state", "lease_pause"),
			unfinished: unfinished,
			appendJobs: (*Backend).appendLeaseJobs,
			history:    lua(flagsNoWrites, "lease_state", "lease", "lease_run", "lease_history"),
		}
	}
	t := &strategy{
		kind: store.KindClaimOnly, keys: keys.takenKeys,
		finish:  lua(flagsAllowOOM, "steps", "attempt", stepFrom, "taken", "taken_finish"),
		history: lua(flagsNoWrites, "attempt", "taken", "taken_history"),
	}
	switch s.strategy {
	case strategyStreamID:
		t.claim = lua(flagsNone, "steps", "attempt", stepFrom, "taken", "taken_claim", "stream_claim")
		t.extra = []any{rules.MS(s.maxFuture)}
		t.appendJobs = (*Backend).appendStreamJobs
	case strategyIDMP:
		t.claim = lua(flagsNone, "steps", "attempt", stepFrom, "taken", "taken_claim", "idmp_claim")
		t.extra = []any{int64(s.duration / time.Second), s.maxSize}
	case strategyScript:
		t.claim = lua(flagsNone, "steps", "attempt", stepFrom, "taken", "script_find", "taken_claim", "script_claim")
		t.finish = lua(flagsAllowOOM, "steps", "attempt", stepFrom, "taken", "script_find", "taken_finish")
		t.history = lua(flagsNoWrites, "attempt", "taken", "script_find", "taken_history")
		t.extra, t.last = []any{s.runs}, []any{rules.MS(s.window)}
	}
	return t
}

// call is a script that is about one job.
func (t *strategy) call(s *script, job string, args ...any) call {
	keys := t.keys(escape(job, plainInKey))
	return run(s, keys[:], append(args, t.last...)...)
}

// steps begins a call of so many items; see lua/steps.lua. step adds each.
func (t *strategy) steps(s *script, items int) call {
	const perItem = 16 // keys and words, or fewer
	keys := jobKeys * items
	c := call{script: s, args: make([]any, 3+keys+1, 4+perItem*items)}
	c.args[2], c.args[3+keys] = keys, items
	return c
}

func (t *strategy) step(c *call, job string, words ...any) {
	for i, key := range t.keys(escape(job, plainInKey)) {
		c.args[3+jobKeys*c.items+i] = key
	}
	c.items++
	c.args = append(append(c.args, words...), t.last...)
}

func (t *strategy) claimStep(c *call, q *store.ClaimRequest) {
	// As they are stored: a script that need not take them apart does not.
	who := escape(q.Instance, plainInWord) + " " + q.Reason.String()
	schedule := strconv.Itoa(q.HistorySize) + " =" + escape(q.Fingerprint, plainInWord)
	planned := "=" + escape(q.Schedule, plainInWord)
	late := rules.MS(q.MaxLate) + rules.MS(store.LateTolerance)
	hand := ""
	if q.ByHand {
		hand = " " + byHand
	}
	if t.kind == store.KindLease {
		skipMax := "0 "
		if q.Overlap == store.OverlapSkip {
			skipMax = "1 "
		}
		t.step(c, q.Job, q.Slot, q.ID.String(), q.After, who, rules.MS(q.Lease), rules.MS(q.MaxEarly), late,
			skipMax+strconv.Itoa(q.MaxAttempts), schedule, planned, hand)
		return
	}
	args := append([]any{q.Slot, q.ID.String(), q.After, who, rules.MS(q.MaxEarly), late, schedule}, t.extra...)
	if t.appendJobs != nil {
		args = append(args, " "+planned+hand)
	}
	t.step(c, q.Job, args...)
}

func (t *strategy) heartbeatStep(c *call, q *store.HeartbeatRequest) {
	t.step(c, q.Job, q.Slot, int64(q.Token), rules.MS(q.Lease))
}

func (t *strategy) finishStep(c *call, q *store.FinishRequest) {
	t.step(c, q.Job, q.Slot, int64(q.Token), q.Outcome.String(), escape(store.CutError(q.Error), plainInWord))
}
