package status

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/operator"
)

const (
	// refreshInterval is the minimum time between store refreshes, regardless of the number of
	// visitors.
	refreshInterval = time.Second
	// maxJobsPerRefresh limits how many jobs one refresh reads after the initial full scan.
	maxJobsPerRefresh = 1000
	// storeTimeout bounds a call to the store.
	storeTimeout = 10 * time.Second
	// allJobsTimeout bounds an action on all jobs.
	allJobsTimeout = time.Minute
	// refreshWait is how long a request waits for a refresh when cached data is available.
	refreshWait = 250 * time.Millisecond
	// staleAfter is the age at which cached data no longer counts as current. The next refresh then
	// reads all jobs again.
	staleAfter = 15 * time.Second
)

// jobsCache caches the state of all jobs and refreshes it on demand. The first refresh reads all
// jobs. Each later refresh reads either the jobs that may have changed or the next page of a full
// scan.
type jobsCache struct {
	store     store.Store
	localJobs func() []core.JobStatus
	scan      recordScan

	mu           sync.Mutex
	jobs         map[string]store.JobState
	records      map[string]control.Versioned[control.Job]
	running      map[string][]store.UnfinishedRun
	scanned      map[string]bool // jobs seen so far in the current full scan
	page         string          // page token at which the scan continues
	scanComplete bool            // a full scan has completed since the cache was last stale
	rescan       bool            // the next refresh must read all jobs
	refreshCount int
	result       refreshResult
	lastStart    time.Time     // when the last refresh started
	refreshing   chan struct{} // closed when the refresh in progress ends; nil if there is none
}

// refreshResult describes the store as of the last refresh.
type refreshResult struct {
	desc    store.Description // zero until the store has described itself
	at      time.Time         // local time of the last successful refresh; zero if there was none
	skew    time.Duration
	version int   // incremented whenever the jobs may have changed
	err     error // error of the last refresh; if set, the cached data is stale

	namespace *control.Namespace    // nil if the store keeps no control records
	damaged   *control.DamagedError // set if the namespace record cannot be decoded
}

// stale reports whether the cached data may no longer be true. A store that cannot list jobs has no
// cached data that could be stale.
func (l refreshResult) stale() bool {
	return !errors.Is(l.err, store.ErrUnsupported) && (l.err != nil || time.Since(l.at) >= staleAfter)
}

// asOf returns the store's time for which the cached data is evaluated. Stale data is evaluated for
// the time at which it was read, because leases would otherwise appear to expire, and slots to be
// missed.
func (l refreshResult) asOf() int64 {
	if l.stale() && !l.at.IsZero() {
		return l.clock(l.at)
	}
	return l.clock(time.Now())
}

// clock converts a local time to the store's estimated time in Unix milliseconds.
func (l refreshResult) clock(now time.Time) int64 { return now.Add(l.skew).UnixMilli() }

func newJobsCache(s *core.Scheduler) *jobsCache {
	return &jobsCache{
		store: s.Store(), localJobs: s.Jobs,
		jobs: map[string]store.JobState{}, records: map[string]control.Versioned[control.Job]{}, scanned: map[string]bool{},
	}
}

// refreshIfDue starts a refresh if refreshInterval has passed, and waits for it, but only briefly
// if the cached data is current or the store is known to be failing. due returns the jobs that may have changed since they were read.
func (w *jobsCache) refreshIfDue(ctx context.Context, due func() []string) refreshResult {
	w.mu.Lock()
	if w.refreshing == nil && time.Since(w.lastStart) >= refreshInterval {
		w.lastStart, w.refreshing = time.Now(), make(chan struct{})
		if w.rescan || time.Since(w.result.at) >= staleAfter {
			w.page, w.scanComplete, w.rescan = "", false, false
			clear(w.scanned)
		}
		if w.refreshCount++; !w.scanComplete || len(w.jobs) <= maxJobsPerRefresh || w.refreshCount%2 != 0 {
			due = func() []string { return nil }
		}
		go w.refresh(context.WithoutCancel(ctx), w.refreshing, due)
	}
	refreshDone, wait := w.refreshing, refreshWait
	if w.result.at.IsZero() || w.result.err == nil && w.result.stale() {
		wait = storeTimeout
	}
	w.mu.Unlock()
	if refreshDone != nil {
		select {
		case <-refreshDone:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.result
}

// invalidate lets the next request start a refresh immediately. It is called after an action
// changes a job. If all is true, that refresh reads all jobs.
func (w *jobsCache) invalidate(all bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastStart, w.rescan = time.Time{}, w.rescan || all
}

func (w *jobsCache) refresh(ctx context.Context, done chan struct{}, due func() []string) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	err := safeCall(func() error { return w.read(ctx, due()) })
	w.mu.Lock()
	defer w.mu.Unlock()
	w.result.err = err
	if err == nil {
		w.result.at = time.Now()
	}
	w.refreshing = nil
	close(done)
}

// read performs one refresh.
func (w *jobsCache) read(ctx context.Context, names []string) error {
	if w.result.desc.Kind == 0 {
		d, err := w.store.Describe(ctx)
		if err != nil {
			return err
		}
		w.mu.Lock()
		w.result.desc = d
		w.mu.Unlock()
	}
	full := !w.scanComplete
	if err := w.readJobs(ctx, names); err != nil || w.result.desc.Kind != store.KindLease {
		return err
	}
	if err := w.readUnfinished(ctx); err != nil {
		return err
	}
	return w.readRecords(ctx, full)
}

// readUnfinished reads the unfinished runs, if the cached jobs have any.
func (w *jobsCache) readUnfinished(ctx context.Context) error {
	var names []string
	for name, j := range w.jobs {
		if j.Unfinished {
			names = append(names, name)
		}
	}
	running := map[string][]store.UnfinishedRun{}
	for batch := range slices.Chunk(names, maxJobsPerRefresh) {
		runs, err := operator.Unfinished(ctx, w.store, batch...)
		if err != nil {
			return err
		}
		for _, r := range runs {
			running[r.Job] = append(running[r.Job], r)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running = running
	return nil
}

// readJobs reads the named jobs or the next page of the scan. Until a scan is complete, it reads
// all pages.
func (w *jobsCache) readJobs(ctx context.Context, names []string) error {
	for {
		req := store.JobsRequest{Jobs: names, Limit: maxJobsPerRefresh, Page: w.page}
		if len(names) > 0 {
			req.Limit, req.Page = 0, ""
		}
		sent := time.Now()
		ans, err := store.Jobs(ctx, w.store, req)
		if err != nil {
			w.page = "" // restart the scan, because the page token may have expired
			return err
		}
		if err := w.merge(ans, len(names) > 0, sent, time.Now()); err != nil {
			return err
		}
		if w.scanComplete {
			return nil
		}
	}
}

// merge adds a response to the cache and advances the scan.
func (w *jobsCache) merge(ans store.JobsAnswer, named bool, sent, got time.Time) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.result.skew = 0
	if ans.Now != 0 {
		w.result.skew = time.UnixMilli(ans.Now).Sub(sent.Add(got.Sub(sent) / 2))
	}
	w.result.version++
	for _, j := range ans.Jobs {
		w.jobs[j.Job] = j
		w.scanned[j.Job] = true
	}
	if named {
		return nil
	}
	if ans.Next != "" {
		err := checkNextPage(w.page, ans.Next)
		w.page = ans.Next
		return err
	}
	maps.DeleteFunc(w.jobs, func(name string, _ store.JobState) bool { return !w.scanned[name] }) // drop jobs that are no longer in the store
	w.page, w.scanComplete = "", true
	clear(w.scanned)
	return nil
}

// checkNextPage returns an error if a listing would never end.
func checkNextPage(page, next string) error {
	if next != "" && next == page {
		return fmt.Errorf("the plugin returned page token %q as its own successor; report this to the plugin's author", next)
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
