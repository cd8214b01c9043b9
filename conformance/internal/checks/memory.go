package checks

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/figure"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/observation"
)

// memoryChecks tests that the store remembers granted slots.
var memoryChecks = []kit.Check{{
	ID:       "memory/granted-slots",
	Promises: []string{"R-MEMORY-1", "R-CLAIM-4"},
	Says: "the declared number of remembered slots (at most 1000, " +
		"or 30 if no number is declared) are run with a history size of 1 and maximum-length error texts, " +
		"then claimed again through a new process: none is granted, and the newest returns finished; " +
		"a claim-only store that declares no number first gets up to 1100 newer slots, " +
		"for at most a minute; a short memory window reduces both numbers",
	Causes: "the history is the only record of a run; " +
		"a log or stream is limited by bytes, or by a count that is not declared; " +
		"older grants remain only in the plugin's own memory",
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
		window := memoryWindow(r)
		for slot := range slotCount {
			if slot > 0 && window > 0 && time.Since(startTime) > window/2 {
				r.Advise("only %d of %d runs fitted into half the memory window", slot, slotCount)
				slotCount = slot
				break
			}

			g := procs[slot%2].Win(newClaim(slot))
			procs[slot%2].Record(g, store.OutcomeFailed, strings.Repeat("x", store.MaxErrorLength))
		}

		// A claim-only store that declares no number of runs must remember these slots however many follow.
		if !r.Leases() && r.Description().Memory.Runs == 0 {
			const newerSlots = 1100
			timeLimit := time.Minute
			if window > 0 { // leave 45 s or three quarters of the window for the claims that follow
				timeLimit = min(timeLimit, max(window-45*time.Second, window/4))
			}

			// Claim sequentially, because some stores reject an older slot.
			more := 0
			for more < newerSlots && time.Since(startTime) < timeLimit {
				procs[more%2].Win(newClaim(slotCount + more))
				more++
			}
			if more < newerSlots {
				r.Advise("only %d of %d newer slots fitted into %v, so a limit above that number was not tested",
					more, newerSlots, kit.Wait(timeLimit))
			}

			newcomer := r.OpenOwn("newcomer") // the winners may have cached their grants
			for slot := range slotCount {
				req := newClaim(slot)
				a := newcomer.Claim(req)
				if a.Verdict == store.VerdictWon && observation.Covers(time.Since(startTime), window) {
					r.Inconclusive("the machine was too slow: "+
						"most of the declared window of %v had passed before the runs could be claimed again",
						window)
				}
				newcomer.Want(req, a, endedVerdicts(slot, slotCount+more-1)...)
			}

			r.Figure(figure.RememberedSlots, "%d; more were not tested", more+slotCount)
			return
		}

		newcomer := r.OpenOwn("newcomer") // the winners may have cached their grants
		for slot := range slotCount {
			req := newClaim(slot)
			a := newcomer.Claim(req)
			endIfWindowPassed(r, a, startTime)
			newcomer.Want(req, a, endedVerdicts(slot, slotCount-1)...)
		}
		r.Figure(figure.RememberedSlots, "%d; more were not tested", slotCount)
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
	Promises: []string{"R-MEMORY-1", "R-MEMORY-2"},
	Says: "slots that were run, some of them weeks late and some with a short lease and MaxLate, " +
		"are claimed again after up to 82 s (-observe), " +
		"or after nine tenths of the declared memory window if that is shorter, " +
		"and none is granted, although the winner's process has ended, a rival was refused and a new process has started; " +
		"on a claim-only store, neither is a slot that was left running; " +
		"on a lease store, the new process recalls and takes over a crashed and a released run of that age",
	Causes: "keys expire; a sweeper deletes by slot time; keys last only while the winner's process or session renews them; " +
		"the plugin caches grants that its store has lost; " +
		"Finish or a refused claim changes the expiry; the plugin deletes old claims when it starts; " +
		"trimming or compaction counts the runs of all jobs; " +
		"the memory window is counted from the slot instead of from the grant",
	Observes: true,
	Do: func(r *kit.Run) {
		winner := r.OpenOwn("winner")
		rival := r.Open(1)[0]
		abandoned := abandonRuns(r, winner)

		// A stall can delay the last claims until the window has ended. The earlier ages then still
		// give a result. Each age has its own runs, because a claim may renew the expiry of its run.
		maxAge := observation.MaxAge(r.Age(), memoryWindow(r))
		ages := []time.Duration{maxAge / 2, maxAge * 3 / 4, maxAge}
		grants := make([][]observedRun, len(ages))
		oldest := len(ages) - 1
		grants[oldest] = grantContestedRuns(r, winner, rival)
		for i := range slices.Backward(ages) { // on a slow store, the shortest age must not wait for other grants
			grants[i] = append(grants[i], grantRunsToRemember(r, winner, i)...)
		}
		r.Close(winner) // an open process could keep its slots from expiring

		var observed time.Duration
		for i, age := range ages {
			if i == oldest { // a plugin may delete old claims when it starts
				r.SleepUntil(grants[i][0].Returned.Add(age - startupAllowance))
				rival = r.OpenOwn("newcomer")
			}
			if !claimAgainAtAge(r, rival, grants[i], age) {
				break
			}
			observed = age
		}

		for _, g := range abandoned {
			wantResumable(r, rival, g)
		}

		if observed == 0 {
			endAfterWindow(r)
		}
		if observed < maxAge {
			r.Advise("the machine was too slow to claim the slots again after %v, before their window ended", kit.Wait(maxAge))
		}
		r.Remembered(observed)
		r.Figure("remembered for at least", "%v", kit.Wait(observed))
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
		if window := memoryWindow(r); window > 0 {
			timeLimit = min(timeLimit, window*3/4)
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

// endedVerdicts returns the verdicts that R-CLAIM-4 allows for a claim of an ended run, given the
// job's newest granted slot.
func endedVerdicts(slot, newest int) []store.Verdict {
	if slot < newest {
		return []store.Verdict{store.VerdictFinished, store.VerdictSuperseded}
	}
	return []store.Verdict{store.VerdictFinished}
}

// claimAgain claims a run that was first claimed at the time first, and that newer runs of its job
// may have followed. It fails unless the claim returns finished or superseded. It returns false
// instead if the run was granted after the declared memory window had ended, which shows nothing.
// After any other grant, diagnose returns the likely cause, or "" for the check's usual causes.
func claimAgain(r *kit.Run, c *kit.Client, req store.ClaimRequest, first time.Time, diagnose func() string) (isRemembered bool) {
	a := c.Claim(req)
	if isGrantAfterWindow(r, a, first) {
		return false
	}

	if a.Verdict == store.VerdictWon {
		defer func() { r.Blame(diagnose()) }() // record the violation first, because diagnose may time out
	}
	failIfGrantedAgain(r, a, first, "")
	c.Want(req, a, store.VerdictFinished, store.VerdictSuperseded)
	return true
}

// failIfGrantedAgain fails if a grants a run that was first claimed at the time first. An empty
// cause selects the check's usual causes.
func failIfGrantedAgain(r *kit.Run, a kit.Claimed, first time.Time, cause string) {
	if a.Verdict == store.VerdictWon {
		r.Blame(cause)
		r.Fatalf("a slot was granted again %v after its first grant: got won, want finished; the declared memory window is %v",
			kit.Wait(time.Since(first)), r.Description().Memory)
	}
}

// wantRemembered claims a job's newest run, which was first claimed at the time first, and fails
// unless the claim returns finished. A grant after the declared memory window is inconclusive.
func wantRemembered(r *kit.Run, c *kit.Client, req store.ClaimRequest, first time.Time) {
	a := c.Claim(req)
	endIfWindowPassed(r, a, first)
	failIfGrantedAgain(r, a, first, "")
	c.Want(req, a, store.VerdictFinished)
}

// isGrantAfterWindow reports whether a is a grant, and the declared memory window has passed since first.
func isGrantAfterWindow(r *kit.Run, a kit.Claimed, first time.Time) bool {
	window := memoryWindow(r)
	return a.Verdict == store.VerdictWon && window > 0 && time.Since(first) >= window
}

// endIfWindowPassed ends the check as inconclusive if a run was granted again after the declared
// memory window, counted from first.
func endIfWindowPassed(r *kit.Run, a kit.Claimed, first time.Time) {
	if isGrantAfterWindow(r, a, first) {
		endAfterWindow(r)
	}
}

// endAfterWindow ends the check as inconclusive, because its claims came too late.
func endAfterWindow(r *kit.Run) {
	r.Inconclusive("the machine was too slow: "+
		"the declared window of %v had passed before the runs could be claimed again",
		memoryWindow(r))
}

// memoryWindow returns the declared memory window, or 0 if the store does not forget by time.
func memoryWindow(r *kit.Run) time.Duration {
	if memory := r.Description().Memory; !memory.Forever {
		return memory.Window
	}
	return 0
}
