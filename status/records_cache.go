package status

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/operator"
)

// maxRecordsPerRefresh limits how many job records one refresh reads after a full scan. They change
// only with a deploy or an operator's action, so a large namespace is scanned slowly.
const maxRecordsPerRefresh = 200

// recordScan is the position of the scan of the job records. Only the refresh in progress uses it.
type recordScan struct {
	page    string   // page token at which the listing continues
	pending []string // if the store cannot list records, the jobs that remain to be read by key
}

// readRecords reads the namespace record, and either all job records or the next page of them. It
// empties the cached records if the store keeps none.
func (w *jobsCache) readRecords(ctx context.Context, all bool) error {
	read, err := operator.Read(ctx, w.store)
	damaged, _ := errors.AsType[*control.DamagedError](err)
	var complete bool
	if err == nil || damaged != nil {
		if all {
			w.scan = recordScan{}
		}
		complete, err = w.scanRecords(ctx, &read, all)
	}
	if err != nil && !errors.Is(err, store.ErrUnsupported) {
		w.scan = recordScan{} // the page token may have expired
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.result.version++
	w.result.namespace, w.result.damaged = nil, damaged
	if err == nil && damaged == nil {
		w.result.namespace = &read.Namespace.Value
	}
	if err != nil || complete {
		clear(w.records)
	}
	maps.Copy(w.records, read.Jobs)
	return nil
}

// scanRecords adds the next page of job records to read, or all remaining pages. complete is true
// if these were all the records of the namespace.
func (w *jobsCache) scanRecords(ctx context.Context, read *control.Snapshot, all bool) (complete bool, err error) {
	limit, fromStart := maxRecordsPerRefresh, w.scan.page == ""
	if all {
		limit = store.MaxControlRecords
	}
	for len(w.scan.pending) == 0 {
		ans, err := store.GetControl(ctx, w.store, store.GetControlRequest{Limit: limit, Page: w.scan.page})
		if errors.Is(err, store.ErrUnsupported) {
			w.scan = recordScan{pending: w.knownJobs()}
			break
		}
		if err == nil {
			err = errors.Join(ignoreDamage(read.Add(ans)), checkNextPage(w.scan.page, ans.Next))
		}
		if w.scan.page = ans.Next; err != nil || ans.Next == "" || !all {
			return fromStart && ans.Next == "", err
		}
	}
	n := len(w.scan.pending)
	if !all {
		n = min(n, limit)
	}
	*read, err = operator.Read(ctx, w.store, w.scan.pending[:n]...)
	w.scan.pending = w.scan.pending[n:]
	return false, ignoreDamage(err)
}

// ignoreDamage returns nil for a damaged namespace record, because the job records are still usable
// and readRecords reports the damage.
func ignoreDamage(err error) error {
	if _, isDamaged := errors.AsType[*control.DamagedError](err); isDamaged {
		return nil
	}
	return err
}

// knownJobs returns the names of the jobs in the store and on this instance.
func (w *jobsCache) knownJobs() []string {
	local := w.localJobs()
	w.mu.Lock()
	defer w.mu.Unlock()
	names := slices.Collect(maps.Keys(w.jobs))
	for _, j := range local {
		if _, stored := w.jobs[j.Name]; !stored {
			names = append(names, j.Name)
		}
	}
	return names
}
