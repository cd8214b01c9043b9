package redisstore

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// jobKeys is the number of keys per job in every strategy.
const jobKeys = 3

// strategy holds the scripts and script arguments of one value of the option strategy.
type strategy struct {
	kind store.Kind
	keys func(job string) [jobKeys]string // returns the keys for an escaped job name

	claim, finish, history *script
	heartbeat, unfinished  *script // nil on claim-only strategies
	pause, prune           *script // nil on claim-only strategies

	getControl, putControl *script // nil on claim-only strategies

	// appendJobs appends the state of the named jobs to answer. It is nil if the strategy cannot
	// read the state cheaply.
	appendJobs func(b *Backend, ctx context.Context, answer *store.JobsAnswer, names []string) error

	// claimArgs follow the common arguments of a claim. trailingArgs end the arguments of every
	// script of the strategy.
	claimArgs, trailingArgs []any
}

// newStrategy assembles the scripts of the configured strategy. clock is the source of the part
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

		unfinished := verb(flagsAllowOOM, "lease_unfinished", "lease_write",
			beginStep, "lease_state", "lease", "lease_gap", "lease_run")
		if !s.create {
			unfinished = verb(flagsNoWrites, "lease_unfinished", "lease_look",
				beginStep, "lease_state", "lease", "lease_gap", "lease_run")
		}

		return &strategy{
			kind: store.KindLease,
			keys: keys.leaseKeys,
			claim: verb(flagsNone, "lease_claim", "lease_write", "lease_owners", "attempt",
				beginStep, "lease_state", "lease_over", "lease", "lease_gap", "lease_run"),
			heartbeat: verb(flagsAllowOOM, "lease_heartbeat", "lease_write", beginStep, "lease_state", "lease"),
			finish: verb(flagsAllowOOM, "lease_finish", "lease_write", "attempt",
				beginStep, "lease_state", "lease", "lease_run"),
			pause:      lua(flagsAllowOOM, "lease_state", "lease_pause"),
			unfinished: unfinished,
			appendJobs: (*Backend).appendLeaseJobs,
			history:    lua(flagsNoWrites, "lease_state", "lease", "lease_run", "lease_history"),

			getControl: lua(flagsNoWrites, "control", "control_get"),
			putControl: lua(flagsAllowOOM, "control", "control_put"),
			prune:      lua(flagsAllowOOM, "control", "prune"),
		}
	}

	t := &strategy{
		kind:    store.KindClaimOnly,
		keys:    keys.claimOnlyKeys,
		finish:  lua(flagsAllowOOM, "steps", "attempt", beginStep, "taken", "taken_finish"),
		history: lua(flagsNoWrites, "attempt", "taken", "taken_history"),
	}
	switch s.strategy {
	case strategyStreamID:
		t.claim = lua(flagsNone, "steps", "attempt", beginStep, "taken", "taken_claim", "stream_claim")
		t.claimArgs = []any{rules.MS(s.maxFuture)}
		t.appendJobs = (*Backend).appendStreamJobs
	case strategyIDMP:
		t.claim = lua(flagsNone, "steps", "attempt", beginStep, "taken", "taken_claim", "idmp_claim")
		t.claimArgs = []any{int64(s.duration / time.Second), s.maxSize}
	case strategyScript:
		t.claim = lua(flagsNone, "steps", "attempt", beginStep, "taken", "script_find", "taken_claim", "script_claim")
		t.finish = lua(flagsAllowOOM, "steps", "attempt", beginStep, "taken", "script_find", "taken_finish")
		t.history = lua(flagsNoWrites, "attempt", "taken", "script_find", "taken_history")
		t.claimArgs = []any{s.runs}
		t.trailingArgs = []any{rules.MS(s.window)}
	}
	return t
}

// call returns a call of s for a single job.
func (t *strategy) call(s *script, job string, args ...any) call {
	keys := t.keys(escape(job, plainInKey))
	return scriptCall(s, keys[:], append(args, t.trailingArgs...)...)
}

// newBatchCall returns a call of s with room for the given number of items; see lua/steps.lua. The
// caller must call addItem that many times.
func (t *strategy) newBatchCall(s *script, items int) call {
	const perItem = 16 // upper bound on the keys and arguments of one item
	keys := jobKeys * items

	// The layout is that of scriptCall. The first argument after the keys is the number of items.
	c := call{script: s, args: make([]any, 3+keys+1, 4+perItem*items)}
	c.args[2] = keys
	c.args[3+keys] = items
	return c
}

func (t *strategy) addItem(c *call, job string, words ...any) {
	for i, key := range t.keys(escape(job, plainInKey)) {
		c.args[3+jobKeys*c.items+i] = key
	}
	c.items++
	c.args = append(c.args, words...)
	c.args = append(c.args, t.trailingArgs...)
}

func (t *strategy) addClaim(c *call, q *store.ClaimRequest) {
	// Pass the values in their stored form, so that the script need not reformat them.
	instanceReason := escape(q.Instance, plainInWord) + " " + q.Reason.String()
	sizeFingerprint := strconv.Itoa(q.HistorySize) + " =" + escape(q.Fingerprint, plainInWord)
	schedule := "=" + escape(q.Schedule, plainInWord)
	late := rules.MS(q.MaxLate) + rules.MS(store.LateTolerance)
	manual := ""
	if q.ByHand {
		manual = " " + manualMarker
	}

	if t.kind == store.KindLease {
		skipMax := "0 "
		if q.Overlap == store.OverlapSkip {
			skipMax = "1 "
		}
		t.addItem(c, q.Job, q.Slot, q.ID.String(), q.After, instanceReason, rules.MS(q.Lease), rules.MS(q.MaxEarly), late,
			skipMax+strconv.Itoa(q.MaxAttempts), sizeFingerprint, schedule, manual)
		return
	}

	args := []any{q.Slot, q.ID.String(), q.After, instanceReason, rules.MS(q.MaxEarly), late, sizeFingerprint}
	args = append(args, t.claimArgs...)
	if t.appendJobs != nil {
		args = append(args, " "+schedule+manual)
	}
	t.addItem(c, q.Job, args...)
}

func (t *strategy) addHeartbeat(c *call, q *store.HeartbeatRequest) {
	t.addItem(c, q.Job, q.Slot, int64(q.Token), rules.MS(q.Lease))
}

func (t *strategy) addFinish(c *call, q *store.FinishRequest) {
	t.addItem(c, q.Job, q.Slot, int64(q.Token), q.Outcome.String(), escape(store.CutError(q.Error), plainInWord))
}
