package overview

import "github.com/anarchon-go/anarchon/core/store"

// idlePeriod is a period in which no run of a namespace was held. The times are the store's, in Unix
// milliseconds. The period is empty unless end is after start.
//
// A due job may wait for a long time without a fault, because all instances are at their MaxRuns.
// That cannot be the reason during an idle period, so the job can be reported as missed sooner; see
// [Job.waitedTooLong].
type idlePeriod struct{ start, end int64 }

// findIdlePeriod returns the period from the latest end of any lease until now. While a run is
// held, its lease ends in the future, so the period is empty. jobs must be a listing from s that
// includes the forgotten jobs, because their runs use capacity too.
func findIdlePeriod(s store.Store, jobs []Job) (idle idlePeriod) {
	for i := range jobs {
		job := &jobs[i]
		leaseEnd := job.End // of the job's newest run; 0 if the store lacks that run's record

		// An unfinished run whose lease is not known must count as held.
		mayHaveOlderRuns := job.Overlap == store.OverlapAllow
		if job.Unfinished && (mayHaveOlderRuns || leaseEnd == 0) {
			return idlePeriod{}
		}

		idle.start = max(idle.start, job.heldUntil())
		idle.end = job.Now
	}

	// A Discovery may not know a job that was added since its last listing, and that job may be running.
	if discovery, ok := s.(*Discovery); ok {
		idle.end = discovery.listedAt
	}
	return idle
}
