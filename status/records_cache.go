package status

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/operator"
)

// maxRecordsPerRefresh limits how many job records one refresh reads after a full scan. They change
// only with a deploy or an operator's action, so a large namespace is scanned slowly.
const maxRecordsPerRefresh = 200

// recordScan is the position of the scan of the job records. Only the refresh in progress uses it.
type recordScan struct {
	page    string          // page token at which the listing continues
	pending []string        // if the store cannot list records, the jobs that remain to be read by key
	listed  map[string]bool // the jobs whose records the listing has returned so far
}

// readRecords reads the namespace record, and either all job records or the next page of them. It
// empties the cached records if the store keeps none.
func (w *jobsCache) readRecords(ctx context.Context, all bool) error {
	read, err := withTimeout(ctx, func(ctx context.Context) (control.Snapshot, error) { return operator.Read(ctx, w.store) })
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
	w.result.namespace = nil
	w.result.damaged = damaged
	if err == nil && damaged == nil {
		w.result.namespace = &read.Namespace.Value
	}
	if w.scan.listed == nil {
		w.scan.listed = map[string]bool{}
	}
	for job, record := range read.Jobs {
		w.records[job], w.scan.listed[job] = record, true
	}
	if err != nil {
		clear(w.records)
	} else if complete { // drop the records of pruned jobs
		maps.DeleteFunc(w.records, func(job string, _ control.Versioned[control.Job]) bool { return !w.scan.listed[job] })
		w.scan.listed = nil
	}
	return nil
}

// scanRecords adds the next page of job records to read, or all remaining pages. complete is true
// if the listing has reached its end.
func (w *jobsCache) scanRecords(ctx context.Context, read *control.Snapshot, all bool) (complete bool, err error) {
	limit := maxRecordsPerRefresh
	if all {
		limit = store.MaxControlRecords
	}
	for len(w.scan.pending) == 0 {
		ans, err := withTimeout(ctx, func(ctx context.Context) (store.GetControlAnswer, error) {
			return store.GetControl(ctx, w.store, store.GetControlRequest{Limit: limit, Page: w.scan.page})
		})
		if errors.Is(err, store.ErrUnsupported) {
			w.scan = recordScan{pending: w.knownJobs()}
			break
		}
		if err == nil {
			err = errors.Join(ignoreDamage(read.Add(ans)), checkNextPage(w.scan.page, ans.Next))
		}
		w.scan.page = ans.Next
		if err != nil || ans.Next == "" || !all {
			return ans.Next == "", err
		}
	}
	n := len(w.scan.pending)
	if !all {
		n = min(n, limit)
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout*time.Duration(1+n/store.MaxControlRecords))
	defer cancel()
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
	names := slices.Collect(maps.Keys(w.jobs))
	for _, j := range local {
		if _, stored := w.jobs[j.Name]; !stored {
			names = append(names, j.Name)
		}
	}
	return names
}
