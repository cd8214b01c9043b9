package checks

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/figure"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history"
	"github.com/anarchon-go/anarchon/internal/harness/history/traffic"
)

// linearChecks tests that the calls of many concurrent processes are linearizable. The other checks
// target specific bugs; these find bugs that appear only when operations interleave.
var linearChecks = []kit.Check{{
	ID:       "linear/shared",
	Promises: []string{"R-CLAIM-1", "R-CLAIM-2", "R-TOKEN-1", "R-TOKEN-3", "R-LEASE-1", "R-LEASE-2", "R-HISTORY-3"},
	Says: "six processes with two instances each claim, renew, stall, hand over, " +
		"take over and finish runs of the same jobs, with lost responses and duplicate claims: " +
		"the calls are linearizable, so some order of them explains every response, " +
		"and a job's tokens increase if the backend declares fencing",
	Causes: "a step is not atomic, for example a read before the lock or a write after it; " +
		"a write does not raise the version; a failed condition is not followed by a new read of the job and the clock; " +
		"see the listed calls and the attached files",
	Limit: linearLimit,
	Do:    func(r *kit.Run) { linearCheck(r, 0) },
}, {
	ID:       "linear/cut-off",
	Promises: []string{"R-ERROR-3", "R-CLAIM-1", "R-CLAIM-2", "R-FINISH-1"},
	Says: "as linear/shared, but callers cancel some calls at random points: " +
		"a call without a response took effect at most once, and a call reported as not applied had no effect",
	Causes: "a cancelled call is applied partially or twice; " +
		"an error after the write is reported as not applied; a step is not atomic",
	Limit: linearLimit,
	Do:    func(r *kit.Run) { linearCheck(r, 3*time.Millisecond) },
}}

// A check consists of rounds, each of which records and verifies one history. A round consists of
// turns: periods of traffic on new jobs, which are added until the history covers enough cases.
const (
	// linearTurn is the usual duration of a turn, after which coverage is evaluated.
	linearTurn = 2500 * time.Millisecond
	// linearTurns is the minimum number of turns, because violations are rare.
	linearTurns = 2
	// linearSides is the number of concurrent workloads per turn, each with its own jobs and
	// instances. They mostly wait.
	linearSides = 2
	// linearMaxDuration is the time limit for reaching coverage. With 500 ms calls, 90 s was too
	// short about once in a few thousand runs.
	linearMaxDuration = 150 * time.Second
	// linearLimit is the Limit of each check.
	linearLimit = 5 * time.Minute
	// linearPace is the minimum length of a lease, in median call durations.
	linearPace = 12
)

// linearRounds is the maximum number of times that the workload is run. The cost of the search for
// a valid order varies randomly, and a history whose search is abandoned proves nothing. If that
// happens in every round, the outcome is an error.
const linearRounds = 3

// linearCheck runs the workload until it has covered enough cases, and verifies the history. Unless
// cutOff is 0, some calls are cancelled after at most that time, or the duration of a typical call.
func linearCheck(r *kit.Run, cutOff time.Duration) {
	kind := r.Description().Kind
	var stores []store.Store
	for _, c := range r.Open(processes) {
		stores = append(stores, c.Store())
	}

	for round := 1; ; round++ {
		h := runWorkload(r, stores, cutOff, round)
		startTime := time.Now()
		j := history.Judge(h, 0)
		if j.Verdict != history.Illegal && reportTokenViolation(r, h) {
			return
		}
		if j.Verdict == history.Unknown && round < linearRounds {
			wantNoDoubleGrant(r, h)
			r.Figure("not verified", "%d calls: %s", len(h.Ops), j.Reason)
			continue
		}

		stats := h.Stats()
		r.Figure(figure.Calls, "%v", stats)
		r.Figure("verified", "%d jobs, in %v", j.Jobs, kit.Wait(time.Since(startTime)))
		reportJudgement(r, h, j)

		// Coverage is checked last, because even a short illegal history proves a violation.
		if lacks := stats.Lacks(kind); len(lacks) > 0 {
			r.Inconclusive("the workload did not cover enough cases within %v; missing: %s",
				linearMaxDuration, strings.Join(lacks, ", "))
		}
		return
	}
}

// runWorkload runs concurrent traffic until it has covered enough cases or linearMaxDuration has
// elapsed, and returns the history.
func runWorkload(r *kit.Run, stores []store.Store, cutOff time.Duration, round int) *history.History {
	kind := r.Description().Kind
	rec := history.NewRecorder(fmt.Sprintf("%v store, %s", kind, r.Description().Product), kind)
	lease := r.Lease() / 4
	lacks := []string{"anything"} // the cases that are not covered yet; a placeholder until the first turn ends

	settled := rec.History() // the turns that were completed
	aborted := true
	defer func() {
		if !aborted {
			return
		}
		// A call timed out or failed. The current turn lacks the calls that did not
		// return, so only a double grant can be proved from it.
		if j := history.Judge(settled, 0); j.Verdict == history.Illegal {
			reportJudgement(r, settled, j)
		}
		wantNoDoubleGrant(r, rec.History())
	}()

	needsTurn := func(turn int) bool { return turn < linearTurns || len(lacks) > 0 }
	for turn := 0; needsTurn(turn) && rec.Elapsed() < linearMaxDuration; turn++ {
		var sides []*traffic.Traffic
		var workers []*traffic.Worker
		for side := range linearSides {
			t := &traffic.Traffic{
				Recorder: rec,
				Kind:     kind,
				History:  r.Description().History,
				Stores:   stores,
				Seed:     uint64(r.IntN(1 << 30)),
				Lease:    lease,
				Slot:     r.Slot,
				CutOff:   cutOff,
				Job: func(part, i int) string {
					return r.Job(fmt.Sprintf("j%d-%d-%d-%d-%d", round, turn, side, part, i))
				},
			}
			sides = append(sides, t)
			workers = append(workers, t.Workers()...)
		}

		work, cancel := context.WithTimeout(r.Context(), turnLength(lease, memoryWindow(r)))
		r.Parallel(len(workers), func(i int) {
			if err := workers[i].Run(r.Context(), work); err != nil {
				r.Fatalf("a valid request was rejected as invalid: %v", err)
			}
		})
		cancel()

		for _, t := range sides {
			if err := t.Settle(r.Context()); err != nil {
				r.Unexpected(err, "want a response after the workload stopped, got an error: %v", err)
			}
		}

		settled = rec.History()
		lacks = settled.Stats().Lacks(kind)

		// Lengthen the lease on an overloaded machine, where runs would otherwise end before they
		// can be taken over.
		typicalCall := medianCallDuration(settled)
		lease = min(max(lease, linearPace*typicalCall), 2*time.Second)

		// On a distant store, a call that is cancelled within cutOff has not reached the store yet.
		if cutOff > 0 {
			cutOff = max(cutOff, typicalCall)
		}
	}

	aborted = false
	return settled
}

// turnLength returns the duration of a turn. All calls about a job, including those that are in
// flight when the turn ends, must fit into the memory window, unless that is 0.
func turnLength(lease, window time.Duration) time.Duration {
	length := max(linearTurn, 20*lease)
	if window > 0 {
		return min(length, window/2)
	}
	return length
}

// wantNoDoubleGrant fails if two different claims were granted the same attempt of a run. It
// needs no search for an order, so it applies to a history that is incomplete or too complex.
func wantNoDoubleGrant(r *kit.Run, h *history.History) {
	type attempt struct {
		job    string
		slot   int64
		number int
	}

	winners := map[attempt]*history.Op{}
	for _, o := range h.Ops {
		if !isWonClaim(o) {
			continue
		}

		key := attempt{job: o.Claim.Job, slot: o.Claim.Slot, number: o.Claimed.Attempt}
		if other := winners[key]; other != nil && other.Claim.ID != o.Claim.ID {
			r.Fatalf("attempt %d of slot %d of job %q was granted twice, to %s and to %s",
				key.number, key.slot, key.job, other.Claim.Instance, o.Claim.Instance)
		}
		winners[key] = o
	}
}

// isWonClaim reports whether o is a claim whose response was a grant.
func isWonClaim(o *history.Op) bool {
	return o.Claim != nil && o.Class == history.Answered && o.Claimed.Verdict == store.VerdictWon
}

// medianCallDuration returns the median duration of the calls in h, or 0 if there are none.
func medianCallDuration(h *history.History) time.Duration {
	var took []time.Duration
	for _, o := range h.Ops {
		took = append(took, o.Return-o.Call)
	}

	if len(took) == 0 {
		return 0
	}

	slices.Sort(took)
	return took[len(took)/2]
}

// reportJudgement attaches the history, and ends the check if the history is not linearizable or
// could not be verified. An illegal history is minimised, shown in the failure and attached.
func reportJudgement(r *kit.Run, h *history.History, j history.Judgement) {
	attachFile(r, "history.jsonl", h.Write) // so that it can be verified again offline
	switch j.Verdict {
	case history.Unknown:
		wantNoDoubleGrant(r, h)
		r.Inconclusive("the call history could not be verified: %s", j.Reason)
	case history.Illegal:
		minimal, steps := history.Minimise(j.Culprit, 0, time.Now().Add(15*time.Second))
		attachFile(r, "least.jsonl", minimal.Write)

		r.ShowsCalls()
		if !r.Leases() && regrantedAfterLease(h, j.Job) {
			r.Blame("a run was granted again after the lease of its claim; " +
				"a claim-only backend must ignore the lease and keep the run for the whole memory window, " +
				"even before the run finishes")
		}
		r.Blame(history.Evidence(h, j.Job))
		r.Fatalf("%s\nthe minimised history (%s) is also illegal:\n%s",
			j.Reason, strings.Join(steps, "; "), history.Ladder(minimal)+history.Turn(minimal))
	}
}

// regrantedAfterLease reports whether a run of the job was granted to several claims, but never to
// claims that were concurrent or less than a lease apart. That suggests expiry rather than a race.
func regrantedAfterLease(h *history.History, job string) (regranted bool) {
	first := map[int64]*history.Op{} // by slot
	byCallTime := func(a, b *history.Op) int { return cmp.Compare(a.Call, b.Call) }
	for _, op := range slices.SortedFunc(slices.Values(h.Ops), byCallTime) {
		if !isWonClaim(op) || op.Claim.Job != job {
			continue
		}

		switch earlier := first[op.Claim.Slot]; {
		case earlier == nil:
			first[op.Claim.Slot] = op
		case earlier.Claim.ID == op.Claim.ID: // a copy of the first claim
		case op.Call < earlier.Return || op.Return < earlier.Call+earlier.Claim.Lease-kit.Slack:
			return false
		default:
			regranted = true
		}
	}
	return regranted
}

// attachFile attaches the output of write to the check's result.
func attachFile(r *kit.Run, name string, write func(io.Writer) error) {
	var b bytes.Buffer
	if err := write(&b); err != nil {
		r.Inconclusive("writing %s: %v", name, err)
	}
	r.Attach(name, b.Bytes())
}
