package status

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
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
)

// jobsCache caches the state of all jobs and refreshes it on demand. The first refresh reads all
// jobs. Each later refresh reads either the jobs that may have changed or the next page of a full
// scan.
type jobsCache struct {
	store store.Store

	mu           sync.Mutex
	jobs         map[string]store.JobState
	scanned      map[string]bool // jobs seen so far in the current full scan
	page         string          // page token at which the scan continues
	scanComplete bool            // at least one full scan has completed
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
}

// clock converts a local time to the store's estimated time in Unix milliseconds.
func (l refreshResult) clock(now time.Time) int64 { return now.Add(l.skew).UnixMilli() }

func newJobsCache(s store.Store) *jobsCache {
	return &jobsCache{store: s, jobs: map[string]store.JobState{}, scanned: map[string]bool{}}
}

// refreshIfDue starts a refresh if refreshInterval has passed, and waits for it, but only briefly
// if cached data is available. due returns the jobs that may have changed since they were read.
func (w *jobsCache) refreshIfDue(ctx context.Context, due func() []string) refreshResult {
	w.mu.Lock()
	if w.refreshing == nil && time.Since(w.lastStart) >= refreshInterval {
		w.lastStart, w.refreshing = time.Now(), make(chan struct{})
		if w.refreshCount++; !w.scanComplete || len(w.jobs) <= maxJobsPerRefresh || w.refreshCount%2 != 0 {
			due = func() []string { return nil }
		}
		go w.refresh(context.WithoutCancel(ctx), w.refreshing, due)
	}
	refreshDone, wait := w.refreshing, refreshWait
	if !w.scanComplete {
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
// changes a job.
func (w *jobsCache) invalidate() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastStart = time.Time{}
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

// read reads the named jobs or the next page of the scan. Until the first scan is complete, it
// reads all pages.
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
		if ans.Next == w.page {
			return fmt.Errorf("the plugin returned page token %q as its own successor; report this to the plugin's author", ans.Next)
		}
		w.page = ans.Next
		return nil
	}
	maps.DeleteFunc(w.jobs, func(name string, _ store.JobState) bool { return !w.scanned[name] }) // drop jobs that are no longer in the store
	w.page, w.scanComplete = "", true
	clear(w.scanned)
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
