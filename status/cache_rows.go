package status

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

const (
	// refreshInterval is the minimum time between store refreshes, regardless of the number of
	// visitors.
	refreshInterval = time.Second
	// maxRefreshDelay bounds the delay that follows a refresh whose rows were slow to build.
	maxRefreshDelay = 5 * time.Second
	// refreshWait is how long a request waits for a refresh when current data is available.
	refreshWait = 250 * time.Millisecond
	// loadWait is how long the HTML list waits for a refresh when no current data is available. The list
	// then reports that it is loading.
	loadWait = time.Second
	// staleAfter is the age at which cached data no longer counts as current. The next refresh then
	// reads all jobs again.
	staleAfter = 15 * time.Second
	// releaseAfter is the time without a refresh after which the cached data is released.
	releaseAfter = 5 * time.Minute
)

// jobList is the result of one refresh. It is never modified.
type jobList struct {
	refreshResult
	rows    []*row // sorted by name
	actions int    // the number of actions that preceded the refresh
}

// rowsCache holds the newest [jobList]. Refreshes run in the background, one at a time, so that a
// request need not wait for work that grows with the number of jobs.
type rowsCache struct {
	mu         sync.Mutex
	list       jobList
	jobs       *jobsCache    // nil before the first refresh and after a release
	refreshing chan struct{} // closed when the refresh in progress ends; nil if there is none
	notBefore  time.Time     // the earliest start of the next refresh
	rounds     int           // how many incremental reads the next refresh performs
	succeeded  time.Time     // when the last successful refresh ended
	release    *time.Timer

	actions int // how many actions, such as a pause, visitors have performed; it also numbers them
	// changed holds the number of the last action on each job, or on all jobs under everyJob, until
	// list shows that action.
	changed map[string]int
	// readNamespace returns the namespace record as of the last action on all jobs.
	readNamespace func() (*control.Namespace, error)
}

// everyJob is the job name of an action on all jobs.
const everyJob = ""

// currentRows starts a refresh if one is due and returns the rows, sorted by name. It waits for the
// refresh only briefly if the cached data is current or the store is known to be failing, and otherwise
// for up to maxWait.
func (h *handler) currentRows(r *http.Request, maxWait time.Duration) (refreshResult, []*row) {
	c := &h.rows
	c.mu.Lock()
	if c.refreshing == nil && !time.Now().Before(c.notBefore) {
		h.startRefresh(context.WithoutCancel(r.Context()))
	}

	_, allChanged := c.changed[everyJob]
	isOutdated := c.list.err == nil && (c.list.stale() || allChanged)
	refreshDone := c.refreshing
	wait := refreshWait
	if c.list.at.IsZero() || isOutdated {
		wait = maxWait
	}
	c.mu.Unlock()

	if refreshDone != nil {
		select {
		case <-refreshDone:
		case <-time.After(wait):
		case <-r.Context().Done():
		}
	}

	c.mu.Lock()
	list := c.list
	changed := slices.Sorted(maps.Keys(c.changed))
	readNamespace := c.readNamespace
	if c.refreshing != nil && list.err == nil {
		list.loading = c.jobs.isLoading.Load()
	}
	c.mu.Unlock()

	if list.err == nil && !list.at.IsZero() {
		h.showActions(r, &list, changed, readNamespace)
	}
	return list.refreshResult, list.rows
}

// showActions updates a copy of a list for the actions that are newer than the list.
func (h *handler) showActions(r *http.Request, list *jobList, changed []string, readNamespace func() (*control.Namespace, error)) {
	if len(changed) > 0 {
		list.rows = slices.Clone(list.rows)
	}

	for _, job := range changed {
		if job == everyJob {
			if n, err := readNamespace(); err == nil {
				list.namespace = n
			}
			list.outdated = true
			continue
		}

		i, isListed := slices.BinarySearchFunc(list.rows, job, func(r *row, name string) int { return strings.Compare(r.Name(), name) })
		if !isListed {
			continue
		}
		reloaded, _, refresh := h.loadJob(r, job, list.rows[i].local, list.refreshResult, slotsPerPage)
		if refresh.err == nil {
			list.rows[i] = reloaded
		}
	}
}

// recordAction makes the next request show the result of an action on a job, or on all jobs if job is
// empty.
func (h *handler) recordAction(ctx context.Context, job string) {
	h.histories.invalidate(job)

	c := &h.rows
	c.mu.Lock()
	defer c.mu.Unlock()

	c.actions++
	c.changed[job] = c.actions
	c.notBefore = time.Time{}
	if job == everyJob {
		c.readNamespace = namespaceReader(context.WithoutCancel(ctx), h.scheduler.Store())
	}
}

// namespaceReader returns a function that reads the namespace record at its first call.
func namespaceReader(ctx context.Context, s store.Store) func() (*control.Namespace, error) {
	return sync.OnceValues(func() (n *control.Namespace, err error) {
		ctx, cancel := context.WithTimeout(ctx, loadWait)
		defer cancel()
		err = safeCall(func() error {
			records, err := operator.Read(ctx, s)
			n = &records.Namespace.Value
			return err
		})
		return n, err
	})
}

// startRefresh starts a refresh in the background. The caller must hold h.rows.mu.
func (h *handler) startRefresh(ctx context.Context) {
	c := &h.rows
	if c.jobs == nil {
		c.jobs = newJobsCache(h.scheduler, h.store, &h.desc)
	}
	c.refreshing = make(chan struct{})
	c.notBefore = time.Now().Add(refreshInterval)

	_, allChanged := c.changed[everyJob]
	plan := refreshPlan{
		all:     allChanged || time.Since(c.succeeded) >= staleAfter,
		relist:  allChanged && c.list.actions < c.changed[everyJob], // once per action, even if the refresh fails
		changed: slices.Sorted(maps.Keys(c.changed)),
		rounds:  max(c.rounds, 1),
	}

	jobs := c.jobs
	previous := c.list.rows
	next := jobList{actions: c.actions}
	go func() {
		plan.due = dueJobs(previous)
		next.refreshResult = jobs.refresh(ctx, plan)
		histories := h.neededHistories(ctx, jobs)

		start := time.Now()
		err := safeCall(func() error {
			next.rows = h.buildRows(jobs, histories)
			return nil
		})
		if err != nil {
			next.err = err
		}
		h.finishRefresh(next, time.Since(start))
	}()
}

// finishRefresh publishes a list. It delays the next refresh, so that building rows takes about a
// quarter of the time at most, and lets that refresh make up for the reads that the delay omits.
func (h *handler) finishRefresh(list jobList, buildTime time.Duration) {
	c := &h.rows
	c.mu.Lock()
	defer c.mu.Unlock()

	delay := min(3*buildTime, maxRefreshDelay)
	if at := time.Now().Add(delay); at.After(c.notBefore) && c.actions == list.actions {
		c.notBefore = at
	}

	c.list = list
	c.rounds = 1 + int(delay/refreshInterval)
	if list.err == nil {
		c.succeeded = time.Now()
		maps.DeleteFunc(c.changed, func(_ string, action int) bool { return action <= list.actions })
	}
	close(c.refreshing)
	c.refreshing = nil

	if c.release == nil {
		c.release = time.AfterFunc(releaseAfter, h.releaseData)
	}
	c.release.Reset(releaseAfter)
}

// releaseData drops the data of all jobs, unless a refresh has just started. The data of a small
// namespace is kept, so that the page can show it if the store is unavailable at the next visit.
func (h *handler) releaseData() {
	c := &h.rows
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refreshing != nil || c.jobs == nil {
		return
	}

	size := max(len(c.list.rows), len(c.jobs.jobs), len(c.jobs.records))
	if size > maxJobsPerRefresh {
		h.histories.releaseData()
		c.jobs = nil
		c.list = jobList{}
		c.succeeded = time.Time{}
		clear(c.changed)
	}
}

// describeStore returns a result that describes the store, for a page that reads its job itself. The
// description is zero if the store does not respond.
func (h *handler) describeStore(r *http.Request) refreshResult {
	deadline := time.Now().Add(storeTimeout)
	for h.desc.Load() == nil {
		refresh, _ := h.currentRows(r, refreshWait)
		if h.desc.Load() != nil {
			break
		}
		if refresh.err != nil || r.Context().Err() != nil || time.Now().After(deadline) {
			return refresh
		}
	}
	return refreshResult{desc: *h.desc.Load()}
}
