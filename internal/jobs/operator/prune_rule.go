package operator

import (
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// KeepReason is why a job is not pruned, or "" if it is. The values appear in JSON output.
type KeepReason string

// The reasons to keep a job. If several apply, the first is reported.
const (
	KeepUnreadable        KeepReason = "unreadable"
	KeepDamaged           KeepReason = "damaged-record"
	KeepNotForgotten      KeepReason = "not-forgotten"
	KeepRanSinceForgotten KeepReason = "ran-since-forgotten"
	KeepForgottenRecently KeepReason = "forgotten-recently"
	KeepWithinCatchUp     KeepReason = "within-catch-up"
	KeepUnknownCatchUp    KeepReason = "unknown-catch-up"
	KeepUnfinished        KeepReason = "unfinished-run"
	KeepPaused            KeepReason = "paused"
	KeepRequested         KeepReason = "open-trigger-request"
	KeepRecentSlot        KeepReason = "recent-slot"
	KeepChanged           KeepReason = "changed" // reported only by the store
)

const (
	// clockTolerance covers an instance and a store whose clocks are 10 s off in opposite directions.
	clockTolerance = 20 * time.Second
	// assumedCatchUp applies to a job without a definition, whose CatchUp and MaxLate are not stored.
	assumedCatchUp = 7 * 24 * time.Hour
)

// evaluatePrune decides whether a job may be deleted at the store's time now. If so, it returns the
// value for [store.PruneRequest.Before]: no instance with the job's stored settings can still be
// granted an earlier slot.
func evaluatePrune(j *storedJob, namespace *control.Namespace, olderThan time.Duration, now int64) (before int64, keep KeepReason) {
	forgottenAt := j.record.ForgottenAt
	before = now - max(olderThan, claimWindow(&j.record)+clockTolerance).Milliseconds()

	switch {
	case j.unreadable:
		return 0, KeepUnreadable
	case j.damaged:
		return 0, KeepDamaged
	case forgottenAt == 0:
		return 0, KeepNotForgotten
	case j.ranSinceForgotten():
		return 0, KeepRanSinceForgotten
	case forgottenAt >= now-olderThan.Milliseconds():
		return 0, KeepForgottenRecently
	case forgottenAt >= before && j.record.Definition == nil:
		return 0, KeepUnknownCatchUp
	case forgottenAt >= before:
		return 0, KeepWithinCatchUp
	case j.state.Unfinished:
		return 0, KeepUnfinished
	case j.state.Pause.Stands(now):
		return 0, KeepPaused
	case namespace.OpenRequest(j.name, now) != nil:
		return 0, KeepRequested
	case j.state.Granted && j.state.Newest >= before:
		return 0, KeepRecentSlot
	}
	return before, ""
}

// claimWindow returns how long after a slot an instance may still claim the slot.
func claimWindow(record *control.Job) time.Duration {
	window := assumedCatchUp
	if d := record.Definition; d != nil {
		window = max(d.CatchUp, d.MaxLate)
	}
	if d := record.AtShutdown; d != nil {
		window = max(window, d.CatchUp, d.MaxLate)
	}
	return min(window, store.MaxBound)
}

// keepReasonOf translates the store's reason. An unfamiliar reason still means that the job was kept.
func keepReasonOf(r store.KeepReason) KeepReason {
	switch r {
	case 0:
		return ""
	case store.KeepUnfinished:
		return KeepUnfinished
	case store.KeepPaused:
		return KeepPaused
	case store.KeepRecent:
		return KeepRecentSlot
	}
	return KeepChanged
}
