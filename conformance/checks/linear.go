package checks

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/history"
	"github.com/anarchon-go/anarchon/conformance/history/traffic"
	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// linearChecks: what many processes saw is judged as a whole. The directed checks look for
// the faults that one can think of; these find what comes of everything at once.
var linearChecks = []kit.Check{{
	ID:       "linear/shared",
	Promises: []string{"R-CLAIM-1", "R-CLAIM-2", "R-TOKEN-1", "R-TOKEN-3", "R-LEASE-1", "R-LEASE-2", "R-HISTORY-3"},
	Says:     "six processes with two instances each claim, renew, freeze, hand over, take over and end runs of the same jobs, answers go unheard and claims arrive twice: there is an order of all calls in which the rules give every answer that was given",
	Causes:   "steps that are not atomic: what is read before the lock, or written after it; see the calls, and the files",
	Limit:    linearLimit,
	Do:       func(r *kit.Run) { linearCheck(r, 0) },
}, {
	ID:       "linear/cut-off",
	Promises: []string{"R-ERROR-3", "R-CLAIM-1", "R-CLAIM-2", "R-FINISH-1"},
	Says:     "the same, and callers cut some calls off after 0 to 3 ms: a call without an answer did its work once or not at all, one that was said not to have been applied did nothing",
	Causes:   "a call that is cut off is half done, or done twice; an error after the write that says not applied; steps that are not atomic",
	Limit:    linearLimit,
	Do:       func(r *kit.Run) { linearCheck(r, 3*time.Millisecond) },
}}

const (
	linearTurn  = 2500 * time.Millisecond // after which it is looked at what has happened
	linearTurns = 2                       // at least: what goes wrong is rare
	linearSides = 2                       // traffics of a turn, each with jobs and instances of its own: they mostly wait
	linearMost  = 150 * time.Second       // that it goes on if too little has: where a call takes half a second, 90 s were too few once in some thousand times
	linearLimit = 5 * time.Minute
	linearPace  = 12 // calls, of the usual length, that a lease lasts for at least
)

// linearRounds is how often the traffic is played if it can't be judged: the search for
// an order grows with chance. A history that can't be judged proves nothing, either way;
// if all are such, the check is an error.
const linearRounds = 3

// linearCheck lets the traffic run until enough has happened, and judges it.
func linearCheck(r *kit.Run, cutOff time.Duration) {
	kind := r.Description().Kind
	var stores []store.Store
	for _, c := range r.Open(processes) {
		stores = append(stores, c.Store())
	}
	for round := 1; ; round++ {
		h := traffics(r, stores, cutOff, round)
		began := time.Now()
		j := history.Judge(h, 0)
		if j.Verdict == history.Unknown && round < linearRounds {
			wantNoDoubleGrant(r, h)
			r.Figure("not judged", "%d calls: %s", len(h.Ops), j.Reason)
			continue
		}
		stats := h.Stats()
		r.Figure("calls", "%v", stats)
		r.Figure("judged", "%d jobs, in %v", j.Jobs, kit.Wait(time.Since(began)))
		conclude(r, h, j)
		if lacks := stats.Lacks(kind); len(lacks) > 0 { // a history that is illegal is proof however short it is
			r.Inconclusive("within %v too little happened to prove anything: %s", linearMost, strings.Join(lacks, ", "))
		}
		return
	}
}

// traffics lets the traffic run until enough has happened, or time is up.
func traffics(r *kit.Run, stores []store.Store, cutOff time.Duration, round int) *history.History {
	kind := r.Description().Kind
	rec := history.NewRecorder(fmt.Sprintf("%v store, %s", kind, r.Description().Product), kind)
	lease := r.Lease() / 4
	lacks := []string{"anything"}
	settled, aborted := rec.History(), true // settled holds the turns that were completed
	defer func() {
		if !aborted {
			return
		}
		// A call timed out or failed. The current turn lacks the calls that did not
		// return, so only a double grant can be proved from it.
		if j := history.Judge(settled, 0); j.Verdict == history.Illegal {
			conclude(r, settled, j)
		}
		wantNoDoubleGrant(r, rec.History())
	}()
	for turn := 0; (turn < linearTurns || len(lacks) > 0) && rec.Elapsed() < linearMost; turn++ {
		var sides []*traffic.Traffic
		var workers []*traffic.Worker
		for side := range linearSides {
			t := &traffic.Traffic{
				Recorder: rec, Kind: kind, History: r.Description().History, Stores: stores, Seed: uint64(r.IntN(1 << 30)),
				Lease: lease, Slot: r.Slot, CutOff: cutOff,
				Job: func(part, i int) string { return r.Job(fmt.Sprintf("j%d-%d-%d-%d-%d", round, turn, side, part, i)) },
			}
			sides, workers = append(sides, t), append(workers, t.Workers()...)
		}
		work, cancel := context.WithTimeout(r.Context(), max(linearTurn, 20*lease))
		r.Parallel(len(workers), func(i int) {
			if err := workers[i].Run(r.Context(), work); err != nil {
				r.Fatalf("a request that breaks no rule was answered with an error that says so: %v", err)
			}
		})
		cancel()
		for _, t := range sides {
			if err := t.Settle(r.Context()); err != nil {
				r.Unexpected(err, "an error where an answer is due: %v", err)
			}
		}
		settled = rec.History()
		lacks = settled.Stats().Lacks(kind)
		// On a machine that is overloaded runs would end before anybody could take
		// them over.
		lease = min(max(lease, linearPace*usualCall(settled)), 2*time.Second)
	}
	aborted = false
	return settled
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
		if o.Claim == nil || o.Class != history.Answered || o.Claimed.Verdict != store.VerdictWon {
			continue
		}
		key := attempt{o.Claim.Job, o.Claim.Slot, o.Claimed.Attempt}
		if other := winners[key]; other != nil && other.Claim.ID != o.Claim.ID {
			r.Fatalf("attempt %d of slot %d of job %q was granted twice, to %s and to %s", key.number, key.slot, key.job, other.Claim.Instance, o.Claim.Instance)
		}
		winners[key] = o
	}
}

// usualCall is how long half of the calls take at most.
func usualCall(h *history.History) time.Duration {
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

// conclude ends the check if no order of a job's calls follows the rules, or if that can't be
// told. What is left of such calls is shown, and attached as a page.
func conclude(r *kit.Run, h *history.History, j history.Judgement) {
	attachFile(r, "history.jsonl", h.Write) // to be judged again
	switch j.Verdict {
	case history.Unknown:
		wantNoDoubleGrant(r, h)
		r.Inconclusive("the calls could not be judged: %s", j.Reason)
	case history.Illegal:
		least, steps := history.Minimise(j.Culprit, 0, time.Now().Add(15*time.Second))
		attachFile(r, "least.jsonl", least.Write)
		attachFile(r, "least.html", func(w io.Writer) error { return history.HTML(w, least) })
		r.ShowsCalls()
		r.Blame(history.Evidence(h, j.Job))
		r.Fatalf("%s. What is left of them (%s), and can't be explained either:\n%s", j.Reason, strings.Join(steps, "; "), history.Ladder(least)+history.Turn(least))
	}
}

// attachFile leaves a file in the report's directory.
func attachFile(r *kit.Run, name string, write func(io.Writer) error) {
	var b bytes.Buffer
	if err := write(&b); err != nil {
		r.Inconclusive("writing %s: %v", name, err)
	}
	r.Attach(name, b.Bytes())
}
