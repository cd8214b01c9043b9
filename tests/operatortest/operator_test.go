// Package operatortest tests pause, trigger, stop and forget from end to end: real schedulers and
// the operator API share a store.
//
// The tests assert on order and counts, so a stalled machine only delays them.
package operatortest

import (
	"testing"
	"testing/synctest"

	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// cases run on the model, in virtual time.
var cases = map[string]func(*fixture){
	"PauseAllCoversEveryJob":       pauseAllCoversEveryJob,
	"PauseAllIsExtended":           pauseAllIsExtended,
	"EarlierJobPauseIsKept":        earlierJobPauseIsKept,
	"EarlierNamespacePauseIsKept":  earlierNamespacePauseIsKept,
	"UnknownJobIsRefused":          unknownJobIsRefused,
	"FailedTriggerKeepsCatchUp":    failedTriggerKeepsCatchUp,
	"WaitingTriggerFollowsCatchUp": waitingTriggerFollowsCatchUp,
	"TriggerOfFrequentJob":         triggerOfFrequentJob,
	"TriggerInJitterWindow":        triggerInJitterWindow,
	"TriggerWithClockBehind":       triggerWithClockBehind,
	"TriggerKeepsMaxAttempts":      triggerKeepsMaxAttempts,
	"TriggeredRunIsManual":         triggeredRunIsManual,
	"RerunSeesItsSlot":             rerunSeesItsSlot,
	"StopHoldsJobUntilHandlerEnds": stopHoldsJobUntilHandlerEnds,
	"ChangedScheduleIsCaughtUp":    changedScheduleIsCaughtUp,
	"ForgetHidesRemovedJobs":       forgetHidesRemovedJobs,
	"LongJitterIsNotMissed":        longJitterIsNotMissed,
	"OverlapInHandOverIsNotMissed": overlapInHandOverIsNotMissed,
}

func TestOperator(t *testing.T) {
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(newFixture(t, model.New(model.Options{}))) })
		})
	}
}
