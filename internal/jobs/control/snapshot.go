package control

import (
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// Snapshot holds the records of a namespace as they were read.
type Snapshot struct {
	Namespace Versioned[Namespace]
	// Jobs holds the job records that exist, by job name. A damaged record has its version and the
	// zero value, so that it affects no other job and the next registration replaces it.
	Jobs map[string]Versioned[Job]
	Now  int64 // the store's time at the last read
}

// Add decodes the records of a response into the snapshot, and ignores unfamiliar keys. It returns
// a [DamagedError] if the namespace record cannot be decoded.
func (s *Snapshot) Add(ans store.GetControlAnswer) (err error) {
	s.Now = ans.Now
	for _, r := range ans.Records {
		if job, ok := strings.CutPrefix(r.Key, jobPrefix); ok {
			if s.Jobs == nil {
				s.Jobs = make(map[string]Versioned[Job], len(ans.Records))
			}
			s.Jobs[job], _ = Decode[Job](r) // see Snapshot.Jobs
		} else if r.Key == NamespaceKey {
			s.Namespace, err = Decode[Namespace](r)
		}
	}
	return err
}
