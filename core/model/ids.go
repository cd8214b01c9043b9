package model

import (
	"fmt"
	"maps"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// idIndex finds the job of a namespace that a claim id was granted to, so that it
// can be refused with another one. Entries of ids that no job remembers any more
// are swept when the index has doubled.
type idIndex struct {
	of      map[ownID]string // the job's name
	sweepAt int
}

// ownID is a claim id in its namespace: they don't see each other's.
type ownID struct {
	namespace string
	id        store.ClaimID
}

func (x *idIndex) add(id store.ClaimID, key jobKey, jobs map[jobKey]state) {
	x.of[ownID{key.namespace, id}] = key.job
	if len(x.of) > x.sweepAt {
		maps.DeleteFunc(x.of, func(own ownID, job string) bool { return !remembers(jobs[jobKey{own.namespace, job}], own.id) })
		x.sweepAt = max(1024, 2*len(x.of))
	}
}

// checkJob refuses an id that another job of the namespace remembers
// (R-CLAIM-3); a job checks its own slots and instances itself.
func checkJob(s *Store, key jobKey, id store.ClaimID) error {
	used, found := s.ids.of[ownID{key.namespace, id}]
	if !found || used == key.job || !remembers(s.jobs[jobKey{key.namespace, used}], id) {
		return nil
	}
	return rules.UsedID(id, fmt.Sprintf("for job %q", used))
}

func remembers(j state, id store.ClaimID) bool { return j != nil && j.holds(id) }
