package control

import (
	"cmp"
	"context"
	"fmt"
	"slices"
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

// Read returns the namespace record and the records of the named jobs. The error matches
// [store.ErrUnsupported] if the store keeps no control records. With a [DamagedError] for the
// namespace record, the snapshot still holds the job records.
func Read(ctx context.Context, s store.Store, jobs ...string) (Snapshot, error) {
	keys := []string{NamespaceKey}
	for _, job := range jobs {
		keys = append(keys, JobKey(job))
	}
	var snapshot Snapshot
	var damaged error
	for batch := range slices.Chunk(keys, store.MaxControlRecords) {
		ans, err := store.GetControl(ctx, s, store.GetControlRequest{Keys: batch})
		if err != nil {
			return Snapshot{}, err
		}
		damaged = cmp.Or(snapshot.Add(ans), damaged)
	}
	return snapshot, damaged
}

// ReadAll is like [Read] for all jobs. The error also matches [store.ErrUnsupported] if the store
// can read records only by key.
func ReadAll(ctx context.Context, s store.Store) (Snapshot, error) {
	var snapshot Snapshot
	var damaged error
	for req := (store.GetControlRequest{Limit: store.MaxControlRecords}); ; {
		ans, err := store.GetControl(ctx, s, req)
		if err != nil {
			return Snapshot{}, err
		}
		damaged = cmp.Or(snapshot.Add(ans), damaged)
		switch {
		case ans.Next == "":
			return snapshot, damaged
		case ans.Next == req.Page:
			return Snapshot{}, fmt.Errorf("the plugin returned page %q as its own next page; report this bug to the plugin's author", ans.Next)
		}
		req.Page = ans.Next
	}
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
