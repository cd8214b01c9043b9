package model

import (
	"fmt"
	"maps"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// idIndex maps a claim ID to the job that it was granted for, so that the ID can be refused for
// other jobs of the namespace. Entries that no job holds any more are removed whenever the index
// has doubled in size.
type idIndex struct {
	jobByID map[scopedID]string // the job's name
	sweepAt int
}

// scopedID is a claim ID qualified by its namespace, because namespaces are independent.
type scopedID struct {
	namespace string
	id        store.ClaimID
}

func (x *idIndex) add(id store.ClaimID, key jobKey, jobs map[jobKey]jobData) {
	x.jobByID[scopedID{namespace: key.namespace, id: id}] = key.job

	if len(x.jobByID) > x.sweepAt {
		maps.DeleteFunc(x.jobByID, func(entry scopedID, name string) bool {
			job := jobs[jobKey{namespace: entry.namespace, job: name}]
			return !holdsID(job, entry.id)
		})
		x.sweepAt = max(1024, 2*len(x.jobByID))
	}
}

// checkIDAcrossJobs refuses an ID that another job of the namespace holds (R-CLAIM-3). Reuse within
// one job is checked by that job.
func checkIDAcrossJobs(s *Store, key jobKey, id store.ClaimID) error {
	owner, found := s.ids.jobByID[scopedID{namespace: key.namespace, id: id}]
	if !found || owner == key.job {
		return nil
	}

	job := s.jobs[jobKey{namespace: key.namespace, job: owner}]
	if !holdsID(job, id) {
		return nil // the entry is outdated
	}
	return rules.UsedID(id, fmt.Sprintf("for job %q", owner))
}

func holdsID(j jobData, id store.ClaimID) bool { return j != nil && j.holds(id) }
