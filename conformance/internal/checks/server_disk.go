package checks

import (
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// diskChecks tests a store whose disk stalls before a crash. These checks run alone.
//
// While the disk is stalled, the server keeps running but no write becomes durable, and the crash
// then discards those writes. A write that was acknowledged too early is missing after the restart.
//
// A slow machine cannot make these checks fail, because they require only that a write survives if
// the store acknowledged it. A call that times out proves nothing and is accepted.
var diskChecks = []kit.Check{{
	ID:       "server/stalled-disk",
	Promises: []string{"R-MEMORY-1", "R-CLAIM-2"},
	Says: "the store's disk stalls, a claim and a finish are repeated until they are acknowledged, " +
		"and the store is killed and restarted: a new process finds every acknowledged call, " +
		"whether it was the first call or a repeat",
	Causes: "the store acknowledges a write before its journal has the write; " +
		"a repeated call is acknowledged after it only read the first call's write, which was visible but not yet durable",
	Needs: kit.NeedCrash,
	Limit: 3 * time.Minute,
	Alone: true,
	Do: func(r *kit.Run) {
		disk := r.Disk()

		// The claim and the finish use separate processes, so that no plugin puts a repeat into one
		// batch with another write, which would make the repeat durable by accident.
		procs := r.Open(4)
		for _, c := range procs {
			complete(c, r.Ask(r.Job("warm "+c.Name()), 0, "a"))
		}
		claimer, claimRepeater := procs[0], procs[1]
		finisher, finishRepeater := procs[2], procs[3]

		ending := finisher.Win(r.Ask(r.Job("ending"), 0, "a"))
		req := r.Ask(r.Job("claimed"), 0, "a")

		server := r.Server()
		crashAndRestart := once(func() {
			defer controlServer(r, "starting the store again", server.Again)
			controlServer(r, "killing the store", server.Crash)
		})
		defer crashAndRestart()
		controlServer(r, "stalling the store's disk", disk.StallDisk)

		// Send both writes, and record which call of each the store acknowledges.
		var claimed kit.Claimed
		claimCall, finishCall := noCall, noCall
		sendClaim := func() {
			claimed, claimCall = repeatOnStalledDisk(r, "a claim", claimer.TryClaimContext, claimRepeater.TryClaimContext, req)
		}
		sendFinish := func() {
			end := ending.End(store.OutcomeFailed, "on purpose")
			finished, call := repeatOnStalledDisk(r, "a finish", finisher.TryFinishContext, finishRepeater.TryFinishContext, end)
			// A claim-only store may refuse a repeated finish, which acknowledges nothing.
			if call != noCall && finished.Recorded {
				finishCall = call
			}
		}
		concurrently(r, sendClaim, sendFinish)

		crashAndRestart()
		awaitRecovery(r, claimer)  // a plugin may refuse to start until the store is ready
		c := r.OpenOwn("newcomer") // the other processes may have cached what they wrote
		awaitRecovery(r, c)

		if claimCall != noCall {
			c.Want(req, claimed, store.VerdictWon)
			// Claim the first attempt, because a takeover is refused even if the grant was lost.
			a := c.Claim(r.Ask(req.Job, 0, "b"))
			endIfWindowPassed(r, a, claimed.Called)
			if a.Verdict == store.VerdictWon {
				r.Fatalf("%s claim returned won while the disk was stalled, so the grant must survive a crash of the store; "+
					"another claim of the run after the restart: want a refusal, got won",
					describeCall(claimCall))
			}
		}

		if finishCall != noCall {
			a := c.Claim(rivalClaim(r, ending, "b"))
			endIfWindowPassed(r, a, ending.Called)
			if a.Verdict != store.VerdictFinished {
				r.Fatalf("%s finish returned recorded while the disk was stalled, "+
					"so the finish must survive a crash of the store; "+
					"another claim of the run after the restart: want finished, got %v",
					describeCall(finishCall), a.Verdict)
			}
			wantAttempt(r, c, ending, store.StatusFailed, notHandedOver)
		}

		r.Figure("acknowledged while the disk was stalled", "%s claim, %s finish",
			describeCall(claimCall), describeCall(finishCall))
	},
}}

// stalledDiskLimits has a short timeout, because a correct store lets every call time out.
var stalledDiskLimits = callLimits{timeout: time.Second, limit: faultyStoreLimits.limit}

// maxStalledCalls is how often a request is sent to a store with a stalled disk.
const maxStalledCalls = 3

// The calls that send one request are numbered from firstCall. noCall means that none was acknowledged.
const (
	noCall    = 0
	firstCall = 1
)

// repeatOnStalledDisk sends req until a call returns a response. It returns the response and the
// number of that call, or noCall if all calls failed. The repeats go through another
// process, because the first process may queue them behind its blocked write.
func repeatOnStalledDisk[Q, A any](r *kit.Run, what string, first, repeat verb[Q, A], req Q) (response A, call int) {
	send := first
	for call = firstCall; call <= maxStalledCalls; call++ {
		if a, err := callWithLimits(r, stalledDiskLimits, what+" while the disk was stalled", send, req); err == nil {
			return a, call
		}
		send = repeat
	}
	return response, noCall
}

// describeCall describes a call number from repeatOnStalledDisk, in words that precede "claim" or
// "finish".
func describeCall(call int) string {
	switch call {
	case noCall:
		return "no"
	case firstCall:
		return "the first"
	}
	return "a repeated"
}
