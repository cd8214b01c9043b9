package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

const (
	// maxJobsPerRefresh limits how many jobs one refresh reads after the initial full scan.
	maxJobsPerRefresh = 1000
	// storeTimeout bounds a call to the store.
	storeTimeout = 10 * time.Second
	// allJobsTimeout bounds an action on all jobs.
	allJobsTimeout = time.Minute
)

// jobsCache caches the state of all jobs. The first refresh reads all jobs. Each later refresh reads
// either the jobs that may have changed or the next page of a full scan. Only the refresh in progress
// uses the fields, apart from the atomic ones.
type jobsCache struct {
	store     *overview.Discovery
	localJobs func() []core.JobStatus
	desc      *atomic.Pointer[store.Description]
	isLoading atomic.Bool // the refresh reads all jobs, and the store has responded to it

	jobs    map[string]*cachedJob                     // by name
	records map[string]control.Versioned[control.Job] // control records, by job
	running map[string][]store.UnfinishedRun          // by job
	scan    recordScan                                // of records; the fields below describe the scan of jobs

	scanned       map[string]bool  // jobs seen so far in the current full scan
	page          string           // page token at which the scan continues
	scanComplete  bool             // a full scan has completed since the cache was last stale
	scanStart     int64            // the store's time at the first page of the current scan
	lastScanStart int64            // the same for the last complete scan
	lookedUp      map[string]int64 // when jobs were read by name since lastScanStart

	readCount int           // incremental reads so far; the odd ones read the due jobs
	result    refreshResult // of the last refresh, or of the one in progress
}

// cachedJob is a job's state at the store's time readAt.
type cachedJob struct {
	store.JobState
	readAt int64
}

// refreshPlan describes what one refresh reads.
type refreshPlan struct {
	all     bool     // read all jobs
	relist  bool     // search the store for new jobs, even if that is slow
	changed []string // the jobs that an action has changed
	due     []string // the jobs that may have changed since they were read
	rounds  int      // the number of incremental reads
}

// refreshResult describes the store as of the last refresh.
type refreshResult struct {
	desc store.Description // zero until the store has described itself
	at   time.Time         // local time of the last successful refresh; zero if there was none
	skew time.Duration     // how far the store's clock is ahead of the local clock
	err  error             // error of the last refresh; if set, the cached data is stale

	listErr error // error of the last search for new jobs

	namespace *control.Namespace    // nil if the store keeps no control records
	damaged   *control.DamagedError // set if the namespace record cannot be decoded

	oldestRead int64 // the store's time at which the least recently read job was read
	loading    bool  // a refresh is reading all jobs
	outdated   bool  // an action on all jobs is newer than the data
}

// stale reports whether the cached data may no longer be true. A store that cannot list jobs has no
// cached data that could be stale.
func (r refreshResult) stale() bool {
	if errors.Is(r.err, store.ErrUnsupported) {
		return false
	}
	return r.err != nil || r.outdated || time.Since(r.at) >= staleAfter
}

// asOf returns the store's time for which the cached data is evaluated. Stale data is evaluated for
// the time at which it was read, because leases would otherwise appear to expire, and slots to be
// missed.
func (r refreshResult) asOf() int64 {
	if r.stale() && !r.at.IsZero() {
		return r.storeTime(r.at)
	}
	return r.storeTime(time.Now())
}

// storeTime converts a local time to the store's estimated time in Unix milliseconds.
func (r refreshResult) storeTime(now time.Time) int64 { return now.Add(r.skew).UnixMilli() }

func newJobsCache(s *core.Scheduler, shown store.Store, desc *atomic.Pointer[store.Description]) *jobsCache {
	return &jobsCache{
		store:     overview.NewDiscovery(shown, s.Jobs),
		localJobs: s.Jobs,
		desc:      desc,
		jobs:      map[string]*cachedJob{},
		records:   map[string]control.Versioned[control.Job]{},
		scanned:   map[string]bool{},
		lookedUp:  map[string]int64{},
	}
}

// refresh performs one refresh. It has no timeout as a whole, because its duration depends on the
// number of jobs.
func (c *jobsCache) refresh(ctx context.Context, plan refreshPlan) refreshResult {
	c.isLoading.Store(false)
	if plan.all {
		c.page = ""
		c.scanComplete = false
		clear(c.scanned)
	}
	if plan.relist {
		c.store.Expire()
	}

	c.result.err = safeCall(func() error { return c.read(ctx, plan) })

	// The local jobs alone must not pass for all jobs.
	hasListed, listErr := c.store.Err()
	c.result.listErr = listErr
	if !hasListed {
		c.result.err = cmp.Or(c.result.err, listErr)
	}
	if c.result.err == nil {
		c.result.at = time.Now()
	}

	c.result.oldestRead = store.Forever
	for _, j := range c.jobs {
		c.result.oldestRead = min(c.result.oldestRead, j.readAt)
	}
	return c.result
}

// withTimeout makes one call to the store.
func withTimeout[T any](ctx context.Context, call func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return call(ctx)
}

func (c *jobsCache) read(ctx context.Context, plan refreshPlan) error {
	if c.result.desc.Kind == 0 {
		d, err := withTimeout(ctx, c.store.Describe)
		if err != nil {
			return err
		}
		c.result.desc = d
		c.desc.Store(&d)
	}

	full := !c.scanComplete
	if err := c.readPlannedJobs(ctx, plan); err != nil {
		return err
	}
	if c.result.desc.Kind != store.KindLease {
		return nil
	}

	if err := c.readUnfinished(ctx); err != nil {
		return err
	}

	if full {
		return c.readRecords(ctx, allRecords)
	}
	for range plan.rounds {
		if err := c.readRecords(ctx, nextRecords); err != nil {
			return err
		}
	}
	return nil
}

// readPlannedJobs reads all jobs if one page holds them or the scan is incomplete. Otherwise it reads
// the changed jobs, and alternates between the due jobs and the scan.
func (c *jobsCache) readPlannedJobs(ctx context.Context, plan refreshPlan) error {
	if !c.scanComplete || len(c.jobs) <= maxJobsPerRefresh {
		return c.readJobs(ctx, nil)
	}

	for names := range slices.Chunk(plan.changed, maxJobsPerRefresh) {
		if err := c.readJobs(ctx, names); err != nil {
			return err
		}
	}

	for range plan.rounds {
		var names []string // if empty, readJobs continues the scan
		c.readCount++
		if c.readCount%2 != 0 {
			n := min(len(plan.due), maxJobsPerRefresh)
			names = plan.due[:n]
			plan.due = plan.due[n:]
		}
		if err := c.readJobs(ctx, names); err != nil {
			return err
		}
	}
	return nil
}

// readUnfinished reads the unfinished runs, if the cached jobs have any.
func (c *jobsCache) readUnfinished(ctx context.Context) error {
	var names []string
	for name, j := range c.jobs {
		if j.Unfinished {
			names = append(names, name)
		}
	}

	running := map[string][]store.UnfinishedRun{}
	for batch := range slices.Chunk(names, maxJobsPerRefresh) {
		runs, err := withTimeout(ctx, func(ctx context.Context) ([]store.UnfinishedRun, error) {
			return operator.Unfinished(ctx, c.store, batch...)
		})
		if err != nil {
			return err
		}
		for _, r := range runs {
			running[r.Job] = append(running[r.Job], r)
		}
	}

	c.running = running
	return nil
}

// readJobs reads the named jobs or the next page of the scan. Until a scan is complete, it reads
// all pages.
func (c *jobsCache) readJobs(ctx context.Context, names []string) error {
	for {
		req := store.JobsRequest{Jobs: names, Limit: maxJobsPerRefresh, Page: c.page}
		if len(names) > 0 {
			req.Limit = 0
			req.Page = ""
		}

		sent := time.Now()
		ans, err := withTimeout(ctx, func(ctx context.Context) (store.JobsAnswer, error) { return store.Jobs(ctx, c.store, req) })
		if err != nil {
			c.page = "" // restart the scan, because the page token may have expired
			return err
		}

		if !c.scanComplete {
			c.isLoading.Store(true)
		}
		if err := c.merge(ans, names, sent, time.Now()); err != nil {
			return err
		}
		if c.scanComplete {
			return nil
		}
	}
}

// updateSkew estimates the offset of the store's clock from a response and the local times of its call.
func (c *jobsCache) updateSkew(ans store.JobsAnswer, sent, got time.Time) {
	now := time.UnixMilli(ans.Now)
	took := got.Sub(sent)
	switch {
	case ans.Now == 0: // the store has no clock
		c.result.skew = 0
	case took > time.Second: // the store may have read its clock at any time during the call
		c.result.skew = min(max(c.result.skew, now.Sub(got)), now.Sub(sent))
	default:
		c.result.skew = now.Sub(sent.Add(took / 2))
	}
}

// merge adds a response to the cache. If no names were requested, it also advances the scan.
func (c *jobsCache) merge(ans store.JobsAnswer, names []string, sent, got time.Time) error {
	c.updateSkew(ans, sent, got)

	for _, j := range ans.Jobs {
		c.jobs[j.Job] = &cachedJob{JobState: j, readAt: c.result.storeTime(got)}
		c.scanned[j.Job] = true
	}
	for _, name := range names {
		c.lookedUp[name] = c.result.storeTime(got)
	}
	if len(names) > 0 {
		return nil
	}

	if c.page == "" {
		c.scanStart = c.result.storeTime(got)
	}
	if ans.Next != "" {
		err := checkNextPage(c.page, ans.Next)
		c.page = ans.Next
		return err
	}

	// The scan is complete, so drop the jobs that are no longer in the store.
	maps.DeleteFunc(c.jobs, func(name string, _ *cachedJob) bool { return !c.scanned[name] })
	maps.DeleteFunc(c.lookedUp, func(_ string, at int64) bool { return at < c.scanStart })
	c.page = ""
	c.scanComplete = true
	c.lastScanStart = c.scanStart
	clear(c.scanned)
	return nil
}

// absentAt returns the last time at which the store is known to have had no state for a job that is not
// cached. If no scan has completed, nothing is known, and it returns the time of the data.
func (c *jobsCache) absentAt(job string) int64 {
	return cmp.Or(max(c.lastScanStart, c.lookedUp[job]), c.result.asOf())
}

// checkNextPage returns an error if a listing would never end.
func checkNextPage(page, next string) error {
	if next != "" && next == page {
		return fmt.Errorf("the plugin returned page %q as its own next page; report this bug to the plugin's author", next)
	}
	return nil
}

// safeCall converts a panic in the store to an error. net/http recovers only panics in a request's
// own goroutine, so a panic in a background read would crash the service.
func safeCall(do func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = errors.Join(err, fmt.Errorf("the store panicked: %v", v))
		}
	}()
	return do()
}
