package control

import (
	"cmp"
	"reflect"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Register updates the record for an instance that runs the job as d describes, and reports whether
// the record changed. It ignores d.Since and d.WidenedAt. state is the job's stored state, or nil if
// there is none, and now is the store's time.
//
// Since restarts at now if the schedule differs, or if a run of another schedule was granted after
// Since. The latter happens during a rolling deploy, and after a rollback to a release that does
// not register jobs.
func (j *Job) Register(d Definition, state *store.JobState, now int64) (changed bool) {
	old := j.Definition
	d.Since, d.WidenedAt = now, old.LastWidened(d.Window(), now)
	if old != nil {
		d.unknown = old.unknown
	}
	if since, ok := old.InEffectSince(d.Schedule, d.Fingerprint, state); ok {
		d.Since = since
	}
	changed = j.ForgottenAt != 0 || !reflect.DeepEqual(old, &d)
	j.Definition, j.ForgottenAt = &d, 0
	return changed
}

// InEffectSince returns the time since which instances have run the job with the given schedule.
// ok is false if d is nil, if d has another schedule, or if a run of another schedule was granted
// at or after d.Since. The fingerprint identifies only a schedule whose text is too long to store.
//
// Register keeps Since exactly if ok is true, and otherwise sets Since to a time that no past slot
// follows. A catch-up therefore comes to the same decision before and after the registration.
func (d *Definition) InEffectSince(schedule, fingerprint string, state *store.JobState) (since int64, ok bool) {
	if d == nil || d.Schedule != schedule || schedule == "" && d.Fingerprint != fingerprint {
		return 0, false
	}
	if HasRun(state) && state.Schedule != "" && state.Schedule != schedule &&
		!awaitsInstance(state) && cmp.Or(state.Last.StartedAt, state.Newest) >= d.Since {
		return 0, false
	}
	return d.Since, true
}

// IsOneOff reports whether the schedule has a single slot.
func (d *Definition) IsOneOff() bool {
	at, ok := strings.CutPrefix(d.Schedule, "at ")
	if !ok {
		return false
	}
	_, err := time.Parse(time.RFC3339Nano, at)
	return err == nil
}

// SkipsOverlap reports whether a slot is skipped while another run of the job is held.
func (d *Definition) SkipsOverlap() bool { return d.Overlap == store.OverlapSkip.String() }

// HasRun reports whether state, which may be nil, shows that an instance was granted a run.
func HasRun(state *store.JobState) bool {
	return state != nil && state.Granted && !(awaitsInstance(state) && state.Schedule == "")
}

// awaitsInstance reports whether the last grant is a manual run that was handed over and that no
// instance has taken over. A tool copies the schedule of such a grant from the previous run, so the
// grant does not show which schedule is deployed.
func awaitsInstance(state *store.JobState) bool {
	return state.Last.ByHand && state.Last.HandedOver && state.Last.Attempt == 1
}
