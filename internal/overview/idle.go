package overview

import "github.com/anarchon-go/anarchon/core/store"

// idlePeriod is a period in which no run of a namespace was held, so that no instance was at its
// MaxRuns. The times are the store's, in Unix milliseconds. The zero value is an empty period.
type idlePeriod struct{ start, end int64 }

// findIdlePeriod returns the period since a run was last held, which is empty while one is held. jobs
// must be a listing from s that includes the forgotten jobs, because their runs use capacity too.
func findIdlePeriod(s store.Store, jobs []Job) (idle idlePeriod) {
	for i := range jobs {
		j := &jobs[i]
		// The state shows only the lease of the newest run, and none if the store lacks its record.
		mayHideLease := j.Overlap == store.OverlapAllow || j.End == 0
		if j.Unfinished && mayHideLease {
			return idlePeriod{}
		}
		idle = idlePeriod{start: max(idle.start, j.End, j.Last.EndedAt), end: j.Now}
	}

	if d, ok := s.(*Discovery); ok {
		idle.end = d.listedAt // a job that was added since then may be running
	}
	return idle
}
