package mutants

import (
	"math/rand/v2"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// conditionalMutants are the store of [Conditional] with one bug each.
var conditionalMutants = []mutantSpec{
	{
		name:        "write-without-condition",
		description: "a call reads the job, decides, and writes the job whatever its version is",
		kinds:       lease,
		breaks:      "R-CLAIM-1",
		check:       "linear/shared",
		mutate:      conditionalWrites(slowStep, conditionalBugs{noCondition: true}),
	},
	{
		name:        "clock-before-state",
		description: "a conditional write reads the clock before the job",
		kinds:       lease,
		breaks:      "R-CLAIM-1",
		check:       "linear/shared",
		mutate:      conditionalWrites(slowStep, conditionalBugs{clockFirst: true}),
	},
	{
		name:        "retry-keeps-clock",
		description: "after a failed condition, a call reads the job again but not the clock",
		kinds:       lease,
		breaks:      "R-CLAIM-1",
		check:       "linear/shared",
		mutate:      conditionalWrites(slowStep, conditionalBugs{clockOnce: true}),
	},
	{
		name:        "retry-keeps-decision",
		description: "after a failed condition, a call writes its old result with the new version",
		kinds:       lease,
		breaks:      "R-CLAIM-1",
		check:       "linear/shared",
		mutate:      conditionalWrites(slowStep, conditionalBugs{decisionOnce: true}),
	},
	{
		name:        "refusal-from-cache",
		description: "a process refuses a claim without a read if its last copy of the job shows a live lease",
		kinds:       lease,
		breaks:      "R-CLAIM-1",
		check:       "linear/shared",
		mutate:      conditionalWrites(slowStep, conditionalBugs{refusesFromCache: true}),
	},
	{
		name:        "heartbeat-keeps-version",
		description: "a heartbeat does not raise the job's version, so a concurrent write undoes the renewal",
		kinds:       lease,
		breaks:      "R-LEASE-2",
		check:       "linear/shared",
		mutate:      conditionalWrites(slowStep, conditionalBugs{keepsVersion: is[store.HeartbeatRequest]}),
	},
	{
		name:        "finish-keeps-version",
		description: "a finish does not raise the job's version, so a concurrent write reopens the attempt",
		kinds:       lease,
		breaks:      "R-FINISH-1",
		check:       "pause/runners",
		mutate:      conditionalWrites(slowStep, conditionalBugs{keepsVersion: is[store.FinishRequest]}),
	},
	{
		name:        "conflict-refuses-claim",
		description: "a claim whose condition fails returns running, although the other write may concern another run",
		kinds:       lease,
		breaks:      "R-CLAIM-1",
		check:       "overlap/slots-at-once",
		mutate:      conditionalWrites(slowStep, conditionalBugs{conflictIsRefusal: is[store.ClaimRequest]}),
	},
	{
		name:        "conflict-loses-lease",
		description: "a heartbeat whose condition fails returns lost, although its token may still be current",
		kinds:       lease,
		breaks:      "R-LEASE-2",
		check:       "batch/finishes",
		mutate:      conditionalWrites(slowStep, conditionalBugs{conflictIsRefusal: is[store.HeartbeatRequest]}),
	},
	{
		name:        "conflict-loses-finish",
		description: "a finish whose condition fails returns lost, although its token may still be current",
		kinds:       lease,
		breaks:      "R-FINISH-1",
		check:       "batch/finishes",
		mutate:      conditionalWrites(slowStep, conditionalBugs{conflictIsRefusal: is[store.FinishRequest]}),
	},
}

// slowStep often exceeds the 10 ms by which the checker of histories lets the times of writes be out of
// order. A mutant's correct refusals then overtake writes, so only the checker's larger search can tell
// them from the bug.
func slowStep() time.Duration {
	if stalls := rand.N(8) == 0; stalls { // long enough for another call to read and write meanwhile
		return rand.N(100 * time.Millisecond)
	}
	return rand.N(20 * time.Millisecond)
}

// is reports whether request points to a Q.
func is[Q any](request any) bool {
	_, ok := request.(*Q)
	return ok
}
