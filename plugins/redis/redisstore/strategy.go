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
	appendJobs func(b *redisBackend, ctx context.Context, answer *store.JobsAnswer, names []string) error

	// claimArgs follow the common arguments of a claim. trailingArgs end the arguments of every
	// script of the strategy.
	claimArgs, trailingArgs []any
}

// newStrategy assembles the scripts of the configured strategy. A script is a list of parts, which
// name files in lua/; see newScript. clock is the source of the part "clock".
func newStrategy(s *settings, keys keyspace, clock string) *strategy {
	lua := func(flags string, parts ...string) *script {
		return newScript(clock, flags, append([]string{"clock", "numbers"}, parts...)...)
	}

	if s.strategy == strategyLease {
		return newLeaseStrategy(s, keys, lua)
	}
	return newClaimOnlyStrategy(s, keys, lua)
}

// scriptBuilder assembles a script from the parts that all scripts share, followed by parts.
type scriptBuilder func(flags string, parts ...string) *script

func newLeaseStrategy(s *settings, keys keyspace, lua scriptBuilder) *strategy {
	batched := func(name, flags string, parts ...string) *script {
		assembled := lua(flags, slices.Concat([]string{"steps", "lease_open"}, parts)...)
		assembled.name = name
		return assembled
	}

	unfinished := batched("lease_unfinished", flagsAllowOOM,
		beginStep, "lease_state", "lease", "lease_gap", "lease_run", "lease_unfinished", "lease_write")
	if !s.create {
		unfinished = batched("lease_unfinished", flagsNoWrites,
			beginStep, "lease_state", "lease", "lease_gap", "lease_run", "lease_unfinished", "lease_look")
	}

	return &strategy{
		kind: store.KindLease,
		keys: keys.leaseKeys,
		claim: batched("lease_claim", flagsNone, "lease_owners", "attempt",
			beginStep, "lease_state", "lease_claim_fast", "lease", "lease_gap", "lease_run",
			"lease_claim", "lease_claim_state", "lease_write"),
		heartbeat: batched("lease_heartbeat", flagsAllowOOM,
			beginStep, "lease_state", "lease", "lease_heartbeat", "lease_write"),
		finish: batched("lease_finish", flagsAllowOOM, "attempt",
			beginStep, "lease_state", "lease", "lease_run", "lease_finish", "lease_write"),
		pause:      lua(flagsAllowOOM, "lease_state", "lease_pause"),
		unfinished: unfinished,
		appendJobs: (*redisBackend).appendLeaseJobs,
		history:    lua(flagsNoWrites, "lease_state", "lease", "lease_run", "lease_history"),

		getControl: lua(flagsNoWrites, "control", "control_get"),
		putControl: lua(flagsAllowOOM, "control", "control_put"),
		prune:      lua(flagsAllowOOM, "control", "prune"),
	}
}

func newClaimOnlyStrategy(s *settings, keys keyspace, lua scriptBuilder) *strategy {
	st := &strategy{
		kind:    store.KindClaimOnly,
		keys:    keys.claimOnlyKeys,
		finish:  lua(flagsAllowOOM, "steps", "attempt", beginStep, "taken", "taken_finish"),
		history: lua(flagsNoWrites, "taken", "taken_history"),
	}
	switch s.strategy {
	case strategyStreamID:
		st.claim = lua(flagsNone, "steps", beginStep, "taken", "taken_claim", "stream_claim")
		st.claimArgs = []any{rules.MS(s.maxFuture)}
		st.appendJobs = (*redisBackend).appendStreamJobs
	case strategyIDMP:
		st.claim = lua(flagsNone, "steps", beginStep, "taken", "taken_claim", "idmp_claim")
		st.claimArgs = []any{int64(s.duration / time.Second), s.maxSize}
	case strategyScript:
		st.claim = lua(flagsNone, "steps", beginStep, "taken", "script_find", "taken_claim", "script_claim")
		st.finish = lua(flagsAllowOOM, "steps", "attempt", beginStep, "taken", "script_find", "taken_finish")
		st.history = lua(flagsNoWrites, "taken", "script_find", "taken_history")
		st.claimArgs = []any{s.runs}
		st.trailingArgs = []any{rules.MS(s.window)}
	}
	return st
}

// call returns a call of s for a single job.
func (st *strategy) call(s *script, job string, args ...any) call {
	keys := st.keys(escape(job, plainInKey))
	return scriptCall(s, keys[:], append(args, st.trailingArgs...)...)
}

// Indexes into the args of a script call, which start with EVAL or EVALSHA and the script.
const (
	keyCountArg = 2
	firstKeyArg = 3
)

// newBatchCall returns a call of s with room for the given number of items; see lua/steps.lua. The
// caller must call addItem that many times.
func (st *strategy) newBatchCall(s *script, items int) call {
	const perItem = 16 // upper bound on the keys and arguments of one item
	keys := jobKeys * items

	// The layout is that of scriptCall. The first argument after the keys is the number of items.
	itemCountArg := firstKeyArg + keys
	c := call{script: s, args: make([]any, itemCountArg+1, firstKeyArg+1+perItem*items)}
	c.args[keyCountArg] = keys
	c.args[itemCountArg] = items
	return c
}

func (st *strategy) addItem(c *call, job string, words ...any) {
	for i, key := range st.keys(escape(job, plainInKey)) {
		c.args[firstKeyArg+jobKeys*c.items+i] = key
	}
	c.items++
	c.args = append(c.args, words...)
	c.args = append(c.args, st.trailingArgs...)
}

func (st *strategy) addClaim(c *call, q *store.ClaimRequest) {
	// Pass the values in their stored form, so that the script need not reformat them.
	instanceReason := escape(q.Instance, plainInWord) + " " + q.Reason.String()
	sizeFingerprint := strconv.Itoa(q.HistorySize) + " =" + escape(q.Fingerprint, plainInWord)
	schedule := "=" + escape(q.Schedule, plainInWord)
	late := rules.MS(q.MaxLate) + rules.MS(store.LateTolerance)
	manual := ""
	if q.ByHand {
		manual = " " + manualMarker
	}

	if st.kind == store.KindLease {
		skipMax := "0 "
		if q.Overlap == store.OverlapSkip {
			skipMax = "1 "
		}
		st.addItem(c, q.Job, q.Slot, q.ID.String(), q.After, instanceReason, rules.MS(q.Lease), rules.MS(q.MaxEarly), late,
			skipMax+strconv.Itoa(q.MaxAttempts), sizeFingerprint, schedule, manual)
		return
	}

	args := []any{q.Slot, q.ID.String(), q.After, instanceReason, rules.MS(q.MaxEarly), late, sizeFingerprint}
	args = append(args, st.claimArgs...)
	if st.appendJobs != nil {
		args = append(args, " "+schedule+manual)
	}
	st.addItem(c, q.Job, args...)
}

func (st *strategy) addHeartbeat(c *call, q *store.HeartbeatRequest) {
	st.addItem(c, q.Job, q.Slot, int64(q.Token), rules.MS(q.Lease))
}

func (st *strategy) addFinish(c *call, q *store.FinishRequest) {
	st.addItem(c, q.Job, q.Slot, int64(q.Token), q.Outcome.String(), escape(store.CutError(q.Error), plainInWord))
}
