package checks

import (
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// memoryChecks tests that the store remembers granted slots.
var memoryChecks = []kit.Check{{
	ID:       "memory/granted-slots",
	Promises: []string{"R-MEMORY-1", "R-CLAIM-4"},
	Says: "the declared number of remembered slots (at most 1000, " +
		"or 30 if no number is declared) are run with a history size of 1 and maximum-length error texts, " +
		"then claimed again: none is granted, and the newest returns finished; " +
		"a claim-only store that declares no number first gets up to 1100 newer slots, " +
		"for at most a minute or a quarter of its memory window",
	Causes: "the history is the only record of a run; " +
		"a log or stream is limited by bytes, or by a count that is not declared",
	Limit: 3 * time.Minute, // up to three thousand sequential calls
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		slotCount := 30
		if memory := r.Description().Memory; !memory.Forever && memory.Runs > 0 {
			slotCount = min(1000, memory.Runs)
		}
		newClaim := func(slot int) store.ClaimRequest {
			return with(r.Ask(r.Job("j"), slot, fmt.Sprintf("i%d", slot)), keeping(1))
		}

		startTime := time.Now()
		for slot := range slotCount {
			g := procs[slot%2].Win(newClaim(slot))
			procs[slot%2].Record(g, store.OutcomeFailed, strings.Repeat("x", store.MaxErrorLength))
		}

		// A claim-only store that declares no number of runs must remember these slots however many follow.
		if memory := r.Description().Memory; !r.Leases() && memory.Runs == 0 {
			timeLimit := time.Minute
			if memory.Window > 0 {
				timeLimit = min(timeLimit, memory.Window/4)
			}

			// Claim sequentially, because some stores reject an older slot.
			more := 0
			for more < 1100 && time.Since(startTime) < timeLimit {
				procs[more%2].Win(newClaim(slotCount + more))
				more++
			}

			for slot := range slotCount {
				req := newClaim(slot)
				a := procs[slot%2].Claim(req)
				if a.Verdict == store.VerdictWon && memory.Window > 0 && time.Since(startTime) > memory.Window*9/10 {
					r.Inconclusive("the machine was too slow: "+
						"most of the declared window of %v had passed before the runs could be claimed again",
						memory.Window)
				}
				procs[slot%2].Want(req, a, store.VerdictFinished)
			}

			r.Figure("slots of one job that are remembered", "%d; more were not tested", more+slotCount)
			return
		}

		for slot := range slotCount {
			req := newClaim(slot)
			a := procs[slot%2].Claim(req)
			endIfWindowPassed(r, a, startTime)
			procs[slot%2].Want(req, a, store.VerdictFinished, store.VerdictSuperseded)
			if slot == slotCount-1 && a.Verdict != store.VerdictFinished {
				r.Fatalf("claim of the newest run: got %v, want finished", a.Verdict)
			}
			if !r.Leases() && a.Verdict == store.VerdictSuperseded {
				r.Fatalf("claim of an older run on a claim-only store: got superseded, want finished")
			}
		}
		r.Figure("slots of one job that are remembered", "%d; more were not tested", slotCount)
	},
}, {
	ID:       "memory/newest",
	Promises: []string{"R-CLAIM-4", "R-HISTORY-2"},
	Says: "with a history size of 1, the newest granted slot ends before an older one: " +
		"a new claim of the newest slot returns finished",
	Causes:  "the run that ended first is trimmed first, which deletes the only record that the newest slot ran",
	Applies: promise.Lease,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		newClaim := func(slot int) store.ClaimRequest {
			return with(r.Ask(r.Job("j"), slot, "a"), keeping(1), allow)
		}

		older := procs[0].Win(newClaim(0))
		complete(procs[1], newClaim(1))
		r.Sleep(kit.Slack)
		procs[0].Record(older, store.OutcomeSuccess, "")

		for _, c := range procs {
			c.Refused(newClaim(1), store.VerdictFinished)
			c.Refused(newClaim(0), store.VerdictFinished, store.VerdictSuperseded)
		}
	},
}, {
	ID:       "memory/age",
	Promises: []string{"R-MEMORY-1"},
	Says: "slots that were run, one of them weeks late, are claimed again after a wait (up to the declared memory window), " +
		"and none is granted; on a claim-only store, neither is a slot that was left running",
	Causes: "keys expire; a sweeper deletes by slot time; trimming or compaction counts the runs of all jobs; " +
		"the memory window is counted from the slot instead of from the grant",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		wait := r.Age()
		if m := r.Description().Memory; !m.Forever && m.Window > 0 {
			wait = min(wait, m.Window*9/10)
		}

		var requests []store.ClaimRequest
		var first, last time.Time
		for i, run := range []struct{ weeksLate, leftRunning bool }{{}, {weeksLate: true}, {leftRunning: true}} {
			req := r.Ask(r.Job(fmt.Sprintf("j%d", i)), 0, "a")
			if run.weeksLate {
				req.Slot -= oldSlotAge
			}

			g := procs[i%2].Win(req)
			if i == 0 {
				first = g.Called
			}
			last = g.Returned

			if !run.leftRunning || r.Leases() { // a lease store would report an unfinished run as running
				procs[i%2].Record(g, store.OutcomeSuccess, "")
			}
			req.ID = store.NewClaimID()
			req.Instance = "b"
			requests = append(requests, req)
		}

		r.SleepUntil(last.Add(wait))
		for i, req := range requests {
			wantRemembered(r, procs[i%2], req, first)
		}

		r.Remembered(wait)
		r.Figure("remembered for at least", "%v", kit.Wait(wait))
	},
}, {
	ID:       "memory/unfinished",
	Promises: []string{"R-MEMORY-2"},
	Says: "a held run and a run with an expired lease, both with slots weeks in the past, " +
		"survive twenty newer runs with a history size of 1: " +
		"both are recalled, and the held run can be renewed and finished",
	Causes:  "trimming counts unfinished runs, or deletes by the age of the slot",
	Applies: promise.Lease,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		newClaim := func(slot int) store.ClaimRequest {
			return with(overlappingClaim(r, job, slot), keeping(1), at(r.Slot(slot)-oldSlotAge))
		}

		held := procs[0].Win(newClaim(0))
		for slot := range 20 {
			complete(procs[slot%2], newClaim(slot+1))
		}

		// This is the job's newest run, so no later grant closes it.
		expired := crash(r, procs[1], newClaim(30), 1)
		wantSlots(r, procs[1], job, "after twenty newer runs", held, expired)

		procs[0].Renew(held, kit.Long)
		procs[1].Refused(held.Next("b"), store.VerdictRunning)
		procs[0].Record(held, store.OutcomeSuccess, "")
		wantSlots(r, procs[0], job, "after the held run finished", expired)
		procs[0].Win(expired.Next("b"))
	},
}, {
	ID:       "memory/other-job",
	Promises: []string{"R-MEMORY-3"},
	Says: "after 1200 runs of busy jobs (fewer on a slow store), some with a history size of 1, " +
		"a claim of a quiet job's finished run still returns finished, and the run is still in the history",
	Causes: "all jobs share one history; the number of keys or the total number of runs is limited; " +
		"trimming does not filter by job",
	Do: func(r *kit.Run) {
		const busy, runs = 40, 30 // jobs, and runs per job; the total exceeds any likely global limit
		procs := r.Open(4)
		quiet := r.Job("quiet")
		g := complete(procs[0], r.Ask(quiet, 0, "a"))

		timeLimit := 3 * time.Minute
		if m := r.Description().Memory; !m.Forever && m.Window > 0 {
			timeLimit = min(timeLimit, m.Window*3/4)
		}

		done := 0
		size := len(procs)
		for done < busy*runs && time.Since(g.Called) < timeLimit {
			size = min(size, busy, busy*runs-done) // at most one run of each job, so that none overlap
			waveStart := time.Now()
			r.Parallel(size, func(n int) {
				i, slot := (done+n)%busy, (done+n)/busy
				job := r.Job(fmt.Sprintf("busy%d", i))
				historySize := 1 + 3*(i%4)
				complete(procs[i%len(procs)], with(r.Ask(job, slot, "b"), keeping(historySize)))
			})
			done += size

			// Allow four times the usual duration: a run is two calls, and small waves would only
			// prolong the check on a store with a high latency.
			size = nextWaveSize(size, time.Since(waveStart)/4)
		}
		if done < busy*runs {
			r.Advise("only %d of %d runs of other jobs fitted into %v, so a limit above that number was not tested",
				done, busy*runs, kit.Wait(timeLimit))
		}

		wantRemembered(r, procs[1], rivalClaim(r, g, "b"), g.Called)
		wantFinished(r, procs[1], g.Next("b"), store.StatusSuccess)
		wantAttempt(r, procs[1], g, store.StatusSuccess, notHandedOver)
		r.Figure("other jobs' runs", "%d; more were not tested", done)
	},
}}

// oldSlotAge is 25 days in milliseconds, which is still within the MaxLate of [kit.Run.Ask].
const oldSlotAge = 25 * 24 * 3_600_000

// wantRemembered claims a run that was first claimed at the time first, and fails unless the claim
// returns finished. A grant after the declared memory window is inconclusive.
func wantRemembered(r *kit.Run, c *kit.Client, req store.ClaimRequest, first time.Time) {
	a := c.Claim(req)
	endIfWindowPassed(r, a, first)
	c.Want(req, a, store.VerdictFinished)
}

// endIfWindowPassed ends the check as inconclusive if a run was granted again after the
// declared memory window, counted from first.
func endIfWindowPassed(r *kit.Run, a kit.Claimed, first time.Time) {
	m := r.Description().Memory
	windowPassed := !m.Forever && m.Window > 0 && time.Since(first) >= m.Window
	if a.Verdict == store.VerdictWon && windowPassed {
		r.Inconclusive("the machine was too slow: "+
			"the declared window of %v had passed before the runs could be claimed again",
			m.Window)
	}
}
