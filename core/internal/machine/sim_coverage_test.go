package machine

import (
	"fmt"
	"reflect"
	"strings"
)

// simCoverage counts the situations that occurred. TestSimulation fails if a counter stays at zero,
// because the invariants were then never checked in that situation.
type simCoverage struct {
	Events, Steps, Calls int // size of the simulation

	// Injected faults.
	RequestsLost, AnswersLost, AppliedAfterDeadline, Copies, StoreJumps int

	// Decisions of the store.
	Grants, GrantedUnasked, SettledByID, Takeovers, HandOvers, CatchUps int
	Overlaps, Exhausted, Early                                          int

	// Events emitted by the instances.
	Started, Succeeded, Failed, Interrupted, HandedOver, Unproven                                        int
	LostByHeartbeat, LostByFinish, Unconfirmed, UnconfirmedCancelled, ConfirmedAgain                     int
	Unrecorded, Stuck, Backups, ClockJumps, ClockSkews, StoreClockBacks, Paused, StoreErrors, StoreBacks int
	SkippedLate, SkippedEarly, SkippedOverlap, SkippedSuperseded, SkippedExhausted                       int
	SkippedCapacity, SkippedUnreachable, SkippedUnknown, SkippedStopped                                  int
	StartsConfirmedFirst, GrantsGivenBack, Timeouts, Panics, FinishesHeld                                int

	// Owed slots.
	Missed, RenewedAfterOutage, SlotsLeftAlone, OneOffsDelayed, NightsCaughtUp, StartsAfterPause int
	VerdictsPaused, VerdictsOverlapped, VerdictsMissed, VerdictsDelayed                          int

	// Shutdowns.
	FinalGraces, FailuresHandedOver int

	// Outages.
	StartsInOutage, DescribedLate, SlowRenewalsWhileFinishing int

	// Hanging commits.
	HungGrants, HungCatchUps, HungRetries, HungManualRuns, HungTakeovers int
	HungHeartbeats, HungFinishes, WritesBehindCommit                     int

	// RunNow, Replace, IdlePoll and supervision.
	RunNowStarted, RunNowRepeated, RunNowRefused, RunNowFailed int
	Rescheduled, CatchUpRaised, IdlePolls                      int
	StepsWithoutLease, RivalsPossible, Notices                 int

	// RetryFor.
	SeedsWithRetries, Retries, FifthRetries, RetryTakeovers, RetriesAnnounced int
	RetriesOfDead, RetriesOfOneOffs, RetriesAfterPause, RetriesAfterDeploy    int
	FinalFailures, ManualRunsAfterFailure                                     int

	// Closures.
	FailuresClosed, WaitingRetriesClosed, OverdueSlotsClosed, MissedSlotsClosed, ClaimsRacingClosure int
	CrashedRunsEnded, ReleasedRunsEnded                                                              int

	// Screening.
	ScreenFiltered, ScreenUnfiltered, ScreenErrors, ScreenTimeouts    int
	ScreenStale, ScreenOutlastedSlot, ScreenedOut, ScreenedFirstSlots int
	ScreenedUncrowded, ScreenedWhileThrottled, OutagesAfterRead       int

	// Operator control.
	ControlConflicts, ControlWritesFailed                                                         int
	RequestsStarted, RequestsWithdrawn, RequestsExpired, RequestsUnbound, Reruns, ManualTakeovers int
	CancellationsAcknowledged, HandlersCancelled, CancelledAndStuck, CancelledBeforeStart         int
	SkippedPaused, StartsWhileExempt, ManualStartsWhilePaused, TakeoversPaused, SatisfiedByOwnRun int
}

func (c *simCoverage) add(o *simCoverage) {
	to := reflect.ValueOf(c).Elem()
	from := reflect.ValueOf(o).Elem()
	for i := range to.NumField() {
		to.Field(i).SetInt(to.Field(i).Int() + from.Field(i).Int())
	}
}

// missing returns the names of the counters that are zero.
func (c *simCoverage) missing() []string {
	var names []string
	v := reflect.ValueOf(c).Elem()
	for i := range v.NumField() {
		if v.Field(i).Int() == 0 {
			names = append(names, v.Type().Field(i).Name)
		}
	}
	return names
}

func (c *simCoverage) String() string {
	var b strings.Builder
	v := reflect.ValueOf(c).Elem()
	for i := range v.NumField() {
		fmt.Fprintf(&b, "%12d %s\n", v.Field(i).Int(), v.Type().Field(i).Name)
	}
	return b.String()
}
