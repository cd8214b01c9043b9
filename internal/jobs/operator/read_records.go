package operator

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// Read returns the namespace record and the records of the named jobs. The error matches
// [store.ErrUnsupported] if the store keeps no control records. With a [control.DamagedError] for the
// namespace record, the snapshot still holds the job records.
func Read(ctx context.Context, s store.Store, jobs ...string) (control.Snapshot, error) {
	keys := append([]string{control.NamespaceKey}, jobKeys(jobs)...)
	var snapshot control.Snapshot
	var damaged error
	for batch := range slices.Chunk(keys, store.MaxControlRecords) {
		ans, err := store.GetControl(ctx, s, store.GetControlRequest{Keys: batch})
		if err != nil {
			return control.Snapshot{}, err
		}
		damaged = cmp.Or(snapshot.Add(ans), damaged)
	}
	return snapshot, damaged
}

// ReadAll is like [Read] for all jobs. The error also matches [store.ErrUnsupported] if the store
// can read records only by key.
func ReadAll(ctx context.Context, s store.Store) (control.Snapshot, error) {
	var snapshot control.Snapshot
	var damaged error
	req := store.GetControlRequest{Limit: store.MaxControlRecords}
	for {
		ans, err := store.GetControl(ctx, s, req)
		if err != nil {
			return control.Snapshot{}, err
		}

		damaged = cmp.Or(snapshot.Add(ans), damaged)
		switch {
		case ans.Next == "":
			return snapshot, damaged
		case ans.Next == req.Page:
			return control.Snapshot{}, fmt.Errorf("the plugin returned page %q as its own next page; report this bug to the plugin's author", ans.Next)
		}
		req.Page = ans.Next
	}
}

func jobKeys(jobs []string) []string {
	keys := make([]string, len(jobs))
	for i, job := range jobs {
		keys[i] = control.JobKey(job)
	}
	return keys
}
