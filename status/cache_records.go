package status

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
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

// Values of the parameter all of readRecords.
const (
	allRecords  = true
	nextRecords = false
)

// readRecords reads the namespace record, and either all job records or the next page of them. It
// empties the cached records if the store keeps none.
func (c *jobsCache) readRecords(ctx context.Context, all bool) error {
	snapshot, err := withTimeout(ctx, func(ctx context.Context) (control.Snapshot, error) { return operator.Read(ctx, c.store) })
	damaged, _ := errors.AsType[*control.DamagedError](err)

	var complete bool
	if err == nil || damaged != nil {
		if all {
			c.scan = recordScan{}
		}
		complete, err = c.scanRecords(ctx, &snapshot, all)
	}
	keepsNoRecords := errors.Is(err, store.ErrUnsupported)
	if err != nil && !keepsNoRecords {
		c.scan = recordScan{} // the page token may have expired
		return err
	}

	c.result.namespace = nil
	c.result.damaged = damaged
	if !keepsNoRecords && damaged == nil {
		c.result.namespace = &snapshot.Namespace.Value
	}

	if c.scan.listed == nil {
		c.scan.listed = map[string]bool{}
	}
	for job, record := range snapshot.Jobs {
		c.records[job] = record
		c.scan.listed[job] = true
	}

	if keepsNoRecords {
		clear(c.records)
	} else if complete { // drop the records of pruned jobs
		maps.DeleteFunc(c.records, func(job string, _ control.Versioned[control.Job]) bool { return !c.scan.listed[job] })
		c.scan.listed = nil
	}
	return nil
}

// scanRecords adds the next page of job records to snapshot, or all remaining pages. complete is true
// if the listing has reached its end.
func (c *jobsCache) scanRecords(ctx context.Context, snapshot *control.Snapshot, all bool) (complete bool, err error) {
	if len(c.scan.pending) > 0 {
		return false, c.readPendingRecords(ctx, snapshot, all)
	}

	complete, err = c.listRecords(ctx, snapshot, all)
	if !errors.Is(err, store.ErrUnsupported) {
		return complete, err
	}

	// The store cannot list records, so read those of the known jobs by key.
	c.scan = recordScan{pending: c.knownJobs()}
	return false, c.readPendingRecords(ctx, snapshot, all)
}

// listRecords is scanRecords for a store that can list records.
func (c *jobsCache) listRecords(ctx context.Context, snapshot *control.Snapshot, all bool) (complete bool, err error) {
	limit := maxRecordsPerRefresh
	if all {
		limit = store.MaxControlRecords
	}

	for {
		ans, err := withTimeout(ctx, func(ctx context.Context) (store.GetControlAnswer, error) {
			return store.GetControl(ctx, c.store, store.GetControlRequest{Limit: limit, Page: c.scan.page})
		})
		if err != nil {
			return false, err
		}

		decodeErr := ignoreDamage(snapshot.Add(ans))
		if err := errors.Join(decodeErr, checkNextPage(c.scan.page, ans.Next)); err != nil {
			return false, err
		}

		c.scan.page = ans.Next
		complete = ans.Next == ""
		if complete || !all {
			return complete, nil
		}
	}
}

// readPendingRecords replaces snapshot with the records of the next pending jobs, or of all of them.
func (c *jobsCache) readPendingRecords(ctx context.Context, snapshot *control.Snapshot, all bool) (err error) {
	n := len(c.scan.pending)
	if !all {
		n = min(n, maxRecordsPerRefresh)
	}

	ctx, cancel := context.WithTimeout(ctx, storeTimeout*time.Duration(1+n/store.MaxControlRecords))
	defer cancel()
	*snapshot, err = operator.Read(ctx, c.store, c.scan.pending[:n]...)
	c.scan.pending = c.scan.pending[n:]
	return ignoreDamage(err)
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
func (c *jobsCache) knownJobs() []string {
	local := c.localJobs()
	names := slices.Collect(maps.Keys(c.jobs))
	for _, j := range local {
		if _, stored := c.jobs[j.Name]; !stored {
			names = append(names, j.Name)
		}
	}
	return names
}
