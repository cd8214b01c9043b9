package rules

import "github.com/anarchon-go/anarchon/core/store"

// SetPause pauses the job, updates its active pause, or resumes it. [Job.Claim] checks the pause
// after rule 7. A job can be paused before its first grant.
func (j *Job) SetPause(now int64, q *store.PauseRequest) store.PauseAnswer {
	before := j.Pause
	switch stands := j.Pause.Stands(now); {
	case q.Until > now: // pause, or update the pause
		j.Pause = store.Pause{From: now, Until: q.Until, By: q.By, Why: q.Why}
		if stands {
			j.Pause.From = min(before.From, now) // keep the start, so that slots skipped so far still count as skipped
		}
	case stands: // resume
		j.Pause = store.Pause{From: min(before.From, now), Until: now, Why: before.String() + "; ended by " + q.By}
	}

	j.Changes.Paused = j.Changes.Paused || j.Pause != before
	return store.PauseAnswer{Pause: j.Pause, Now: now}
}
