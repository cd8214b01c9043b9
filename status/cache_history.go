package status

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

const (
	// maxHistoryReads limits how many job histories are read per second. The rest are read when the
	// page next refreshes.
	maxHistoryReads = 60
	// historyConcurrency is how many histories one request reads concurrently.
	historyConcurrency = 8
	// maxCachedHistories is the cache size at which eviction starts. It leaves room for all pages
	// that are likely to be open.
	maxCachedHistories = 1000
)

// historyEntry is the cache entry of one job.
type historyEntry struct {
	lastUsed time.Time // guarded by historyCache.mu

	mu sync.Mutex // held during store calls
	jobSnapshot
	lastAttempt time.Time // time of the last call to readAll
	lastErr     error     // result of that call
}

// jobSnapshot is the cached data of a job. The slices that it refers to are never modified.
type jobSnapshot struct {
	state          store.JobState
	attempts       []store.Attempt // newest first
	depth          int             // how many attempts were requested
	attemptsReadAt time.Time       // when attempts was read
	attemptsState  store.JobState  // the job's state at that time; Job is empty if attempts must be read

	running   []store.UnfinishedRun
	record    control.Job
	namespace *control.Namespace    // nil if the store keeps no control records
	damaged   *control.DamagedError // set if the namespace record cannot be decoded
	now       int64                 // the store's time at readAt
	readAt    time.Time             // when the whole snapshot was last read for the job page; zero if never
}

// historyCache caches the histories of recently viewed jobs and rate-limits reading them.
type historyCache struct {
	store store.Store

	mu          sync.Mutex
	jobs        map[string]*historyEntry
	windowStart time.Time // start of the current one-second rate-limit window
	windowReads int       // reads requested in that window
}

func newHistoryCache(s store.Store) *historyCache {
	return &historyCache{store: s, jobs: map[string]*historyEntry{}}
}

func (c *historyCache) entry(job string) *historyEntry {
	c.mu.Lock()
	defer c.mu.Unlock()

	entry := c.jobs[job]
	if entry == nil {
		if len(c.jobs) >= maxCachedHistories {
			c.evict()
		}
		entry = &historyEntry{}
		c.jobs[job] = entry
	}

	entry.lastUsed = time.Now()
	return entry
}

// evict drops the entries that were not used recently, and arbitrary ones while the cache has twice
// its intended size. The caller must hold c.mu.
func (c *historyCache) evict() {
	for name, cached := range c.jobs {
		isUnused := time.Since(cached.lastUsed) > 10*refreshInterval
		if isUnused || len(c.jobs) >= 2*maxCachedHistories {
			delete(c.jobs, name)
		}
	}
}

func (c *historyCache) releaseData() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.jobs)
}

// invalidate makes the next request for a job's page read the store. It is called after an action
// changes the job.
func (c *historyCache) invalidate(job string) {
	entry := c.entry(job)
	entry.mu.Lock()
	defer entry.mu.Unlock()
	entry.lastAttempt = time.Time{}
}

// allowRead counts a read and reports whether it is within the rate limit.
func (c *historyCache) allowRead() bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	if now := time.Now(); now.Sub(c.windowStart) >= refreshInterval {
		c.windowStart = now
		c.windowReads = 0
	}
	c.windowReads++
	return c.windowReads <= maxHistoryReads
}

// isCurrent reports whether the cached attempts are deep enough and the job's newest run is
// unchanged. Older history entries change only if runs overlap, and readAll handles that case for
// the job page.
func (snap *jobSnapshot) isCurrent(j *store.JobState, depth int) bool {
	cached := &snap.attemptsState
	isDeepEnough := cached.Job != "" && snap.depth >= depth
	sameAttempt := cached.Newest == j.Newest && cached.Last.Attempt == j.Last.Attempt
	sameOutcome := cached.Last.Status == j.Last.Status && cached.Last.EndedAt == j.Last.EndedAt
	return isDeepEnough && sameAttempt && sameOutcome
}

// recentAttempts returns the recent attempts of the jobs, reading at least minDepth of each. It waits
// at most refreshWait and omits jobs whose reads take longer.
func (c *historyCache) recentAttempts(ctx context.Context, jobs []*overview.Job, minDepth int) map[string][]store.Attempt {
	var (
		mu        sync.Mutex
		found     = make(map[string][]store.Attempt, len(jobs))
		reads     sync.WaitGroup
		semaphore = make(chan struct{}, historyConcurrency)
	)

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	for _, j := range jobs {
		reads.Go(func() {
			semaphore <- struct{}{}
			defer func() { <-semaphore }()

			entry := c.entry(j.Job)
			depth := max(minDepth, j.HistoryNeeded())
			entry.mu.Lock()
			defer entry.mu.Unlock()

			// Without a job state, only rereading reveals a newer run.
			old := !j.Granted && time.Since(entry.attemptsReadAt) >= refreshInterval
			needsRead := old || !entry.isCurrent(&j.JobState, depth)
			if needsRead && c.allowRead() {
				// jobsCache already reports store errors.
				_ = safeCall(func() error { return entry.readAttempts(ctx, c.store, j, depth) })
			}

			mu.Lock()
			defer mu.Unlock()
			if found != nil {
				found[j.Job] = entry.attempts
			}
		})
	}

	done := make(chan struct{})
	go func() {
		reads.Wait()
		cancel()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(refreshWait):
	}

	mu.Lock()
	defer mu.Unlock()
	inTime := found
	found = nil // later results only fill the cache for the next request
	return inTime
}

// readAttempts reads depth attempts, and more if the job's newest result is older.
func (snap *jobSnapshot) readAttempts(ctx context.Context, s store.Store, j *overview.Job, depth int) error {
	attempts, err := operator.History(ctx, s, j.Job, depth)
	if err != nil {
		return err
	}

	snap.attempts, err = j.ExtendHistory(ctx, s, attempts, depth)
	snap.depth = depth
	snap.attemptsState = j.JobState
	snap.attemptsReadAt = time.Now()
	if err != nil { // show what was read, and let the next refresh read again
		snap.attemptsState = store.JobState{}
	}
	return nil
}

// snapshot returns all stored data of one job, reading the store at most once per second. On error
// it also returns the previous snapshot.
func (c *historyCache) snapshot(ctx context.Context, job string, d store.Description, depth int) (jobSnapshot, error) {
	entry := c.entry(job)
	entry.mu.Lock()
	defer entry.mu.Unlock()

	needsMoreHistory := d.History && entry.depth < depth && entry.lastErr == nil
	if !needsMoreHistory && time.Since(entry.lastAttempt) < refreshInterval {
		return entry.jobSnapshot, entry.lastErr
	}

	for !c.allowRead() {
		select {
		case <-ctx.Done():
			return entry.jobSnapshot, context.Cause(ctx)
		case <-time.After(refreshInterval / 4):
		}
	}

	bounded, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	err := safeCall(func() error { return entry.readAll(bounded, c.store, job, d, depth) })
	if ctx.Err() == nil { // a canceled request is not a store failure, so do not cache it
		entry.lastAttempt = time.Now()
		entry.lastErr = err
	}
	return entry.jobSnapshot, err
}

func (snap *jobSnapshot) readAll(ctx context.Context, s store.Store, job string, d store.Description, depth int) error {
	state, now, err := operator.State(ctx, s, job)
	if err != nil {
		return err
	}
	noState := state.Job == ""
	state.Job = job

	var running []store.UnfinishedRun
	var record control.Job
	var namespace *control.Namespace
	var damaged *control.DamagedError
	if d.Kind == store.KindLease {
		if running, err = operator.Unfinished(ctx, s, job); err != nil {
			return err
		}

		records, err := operator.Read(ctx, s, job)
		switch {
		case ignoreDamage(err) == nil:
			record = records.Jobs[job].Value
			namespace = &records.Namespace.Value
			damaged, _ = errors.AsType[*control.DamagedError](err)
		case !errors.Is(err, store.ErrUnsupported):
			return err
		}
	}

	current := overview.Job{JobState: state, Now: now, Namespace: namespace}
	depth = max(depth, current.HistoryNeeded())

	// An older, overlapping run can end without changing the job's state, so reread the history
	// while there are, or just were, unfinished runs.
	isOlderRunning := func(a store.Attempt) bool { return a.Status == store.StatusRunning && a.Slot < state.Newest }
	overlaps := state.Last.Status == store.StatusRunning && slices.ContainsFunc(snap.attempts, isOlderRunning)
	hasUnfinished := len(running) > 0 || len(snap.running) > 0 || overlaps // a claim-only store lists no unfinished runs
	mayBeOutdated := !snap.isCurrent(&state, depth) || hasUnfinished || noState
	if d.History && mayBeOutdated {
		if err := snap.readAttempts(ctx, s, &current, depth); err != nil {
			return err
		}
	}

	snap.state = state
	snap.running = running
	snap.now = now
	snap.readAt = time.Now()
	snap.record = record
	snap.namespace = namespace
	snap.damaged = damaged
	return nil
}
