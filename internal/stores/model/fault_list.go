package model

// The faults are grouped by the rule that they break, and [Fault.Doc] describes each one.
const (
	NoFault Fault = iota

	// Atomicity, and rule 1: duplicate claims.
	FaultClaimNotAtomic
	FaultRepeatRefused
	FaultRepeatNewToken
	FaultRepeatRenews
	FaultRepeatFullLease
	FaultRepeatWhenOver
	FaultRepeatByInstance
	FaultIDAnyInstance
	FaultIDAnySlot
	FaultIDAnyJob

	// Rules 2 to 4: ended, held and superseded runs.
	FaultFailedAgain
	FaultFinishedStatus
	FaultMemoryIsHistory
	FaultMemoryExpires
	FaultSupersededNever
	FaultSupersededStaysOpen
	FaultSupersededFirst

	// Rule 5: lateness.
	FaultLateNever
	FaultLateNoTolerance
	FaultLateTakeover
	FaultEarlyNever
	FaultEarlyAsLate

	// Rule 6: overlap.
	FaultOverlapNotAtomic
	FaultOverlapNever
	FaultOverlapNewestOnly
	FaultOverlapHolderIgnored
	FaultOverlapClaimerIgnored
	FaultOverlapFirstOnly
	FaultOverlapDead
	FaultOverlapOtherJobs
	FaultOverlapAlways

	// Rules 7 and 8: attempts and tokens.
	FaultAfterIgnored
	FaultMaxAttemptsPlusOne
	FaultMaxAttemptsMinusOne
	FaultMaxAttemptsAskers
	FaultReleaseCounts
	FaultCrashFree
	FaultExhaustedStaysOpen
	FaultReleaseNumberAgain
	FaultPreviousStaysRunning
	FaultOlderStayOpen
	FaultOlderLiveClosed
	FaultTokenSame
	FaultTokenKept
	FaultTokenPerRun
	FaultTokenByHistory
	FaultTokenCounter
	FaultTokenClock

	// Leases, heartbeats and token checks.
	FaultLeaseHalf
	FaultLeaseSeconds
	FaultLeaseFromSlot
	FaultLeaseDoubled
	FaultLeaseForEver
	FaultLeaseAskers
	FaultLeaseRenewsItself
	FaultLeaseNotCut
	FaultHeartbeatShortens
	FaultHeartbeatIdle
	FaultHeartbeatNotWhenOver
	FaultHeartbeatNotWhenOlder
	FaultHeartbeatRevivesEnded
	FaultHeartbeatRevivesReleased
	FaultHeartbeatAnyToken
	FaultTokenLower
	FaultTokenHigher
	FaultTokenAnySlot

	// Finish and hand-over.
	FaultFinishStale
	FaultFinishAfterClose
	FaultFinishTwice
	FaultFinishRepeatLost
	FaultFinishLastOnly
	FaultFinishNotWhenOver
	FaultFinishForgotten
	FaultReleaseEndsRun
	FaultReleaseKeepsLease
	FaultReleaseNotMarked
	FaultErrorLost
	FaultErrorUncut
	FaultErrorBytes

	// History: trimming and listing.
	FaultTrimUnfinished
	FaultTrimAcrossJobs
	FaultTrimNever
	FaultTrimNewest
	FaultTrimFirstEnded
	FaultTrimOneMore
	FaultHistorySizeFirst
	FaultHistoryOldestFirst
	FaultHistoryRunningHidden
	FaultHistoryLastOnly
	FaultHistorySeconds
	FaultHistoryPageGap
	FaultHistoryPageAny

	// Recall of unfinished runs.
	FaultRecallReleasedHidden
	FaultRecallOverHidden
	FaultRecallNumberCounts
	FaultRecallWholeLease
	FaultRecallNewestOwn
	FaultRecallNamedOnly
	FaultRecallNamespaces

	// Claim-only stores.
	FaultTakenWindowHalf
	FaultTakenCountHalf
	FaultTakenMemoryIsHistory
	FaultTakenRepeatRefused
	FaultTakenAnyInstance
	FaultTakenNoRecord
	FaultTakenFinishAnyone

	// Names, slots, validation and the clock.
	FaultNamesFolded
	FaultNamesCut
	FaultNamesTrimmed
	FaultNamesCString
	FaultNamesJoined
	FaultNamespaceIgnored
	FaultSlotSeconds
	FaultSlot32Bits
	FaultInvalidAccepted
	FaultNowMissing

	// Recovery after the store's clock was ahead.
	FaultAheadSilences
	FaultAheadForgotten
	FaultAheadAlways
	FaultAheadTwoGaps

	// Pauses and manually triggered runs.
	FaultPauseIgnored
	FaultPauseTakeovers
	FaultPauseStopsByHand
	FaultPauseStopsItsTakeover
	FaultPauseEndedByHand
	FaultPauseStopsRunners

	// The reported state of jobs and of released leases.
	FaultJobsScheduleBefore
	FaultRecallEndAsAsked

	faultCount // not a fault
)

// faults merges the groups into one table, indexed by Fault.
var faults = func() (all [faultCount]faultSpec) {
	all[NoFault] = faultSpec{name: "none", doc: "nothing: the rules as they are", kinds: both}

	groups := []map[Fault]faultSpec{
		claimFaults, attemptFaults, leaseFaults, finishFaults, recallFaults, claimOnlyFaults, nameFaults, controlFaults,
	}
	for _, group := range groups {
		for f, spec := range group {
			all[f] = spec
		}
	}
	return all
}()
