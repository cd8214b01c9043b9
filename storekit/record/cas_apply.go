package record

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wait"
)

const (
	maxParallelJobs   = 256 // jobs of a batch that are evaluated concurrently; they mostly wait for the store
	maxParallelWrites = 32  // concurrent writes for one job
)

// jobRequests are requests of one operation for one job.
type jobRequests struct {
	space          space
	key, job       string
	keys           []string // the keys of the job and of the claim ids
	runs           []Range  // the ended runs that the evaluation may need
	encodeRequests func() *pendingRequests
	evaluate       func(s *step)
	prefetched     *snapshot   // read once for the whole batch; nil if the keys must be read
	checkpoint     *checkpoint // set once a refusal has conflicted with another write
	flushWindow    flushWindow // zero unless this is the first try of a finish
}

// compareAndSet evaluates a batch with one compare-and-set per job, for several jobs concurrently.
func compareAndSet[Q, A any](ctx context.Context, c *casStore, in space, qs []Q, v operation[Q, A]) (results []store.Result[A]) {
	var window flushWindow
	if v.name == finishOp.name {
		window = newFlushWindow(ctx)
	}

	var do func(own []Q, known *snapshot) []store.Result[A]
	do = func(own []Q, known *snapshot) []store.Result[A] {
		answers := make([]store.Result[A], len(own))
		job := v.job(&own[0])
		a := jobRequests{
			space:       in,
			key:         in.job(job),
			job:         job,
			keys:        v.keys(in, own),
			prefetched:  known,
			flushWindow: window,
		}
		a.encodeRequests = func() *pendingRequests { return &pendingRequests{Verb: v.name, Requests: marshalRequests(own)} }
		a.evaluate = func(s *step) { v.evaluateAll(s, own, answers) }
		if v.slot != nil {
			for i := range own {
				prefix := slotPrefix(a.key, v.slot(&own[i]))
				a.runs = append(a.runs, lastInPrefix(prefix, 1))
			}
		}

		err := c.apply(ctx, a)
		if errors.Is(err, errNoRoom) { // Nothing was written, and a smaller write may fit.
			if half := len(own) / 2; half > 0 {
				return append(do(own[:half], nil), do(own[half:], nil)...)
			}
			shorter := own[0]
			if v.shorten != nil && v.shorten(&shorter) {
				return do([]Q{shorter}, nil)
			}
		}
		return withStepError(answers, err)
	}

	if len(qs) == 1 || v.sharesID(qs) { // in sequence, because the second request with an id must see the first one's write
		for i := range qs {
			results = append(results, do(qs[i:i+1], nil)...)
		}
		return results
	}

	// One read is cheaper than one per job. If it fails, each job reads for itself.
	known, _ := c.readSnapshot(ctx, v.keys(in, qs))
	return forEachJob(qs, maxParallelJobs, v.job, func(own []Q) []store.Result[A] { return do(own, known) })
}

// sharesID reports whether the requests use one claim id for two different jobs.
func (v operation[Q, A]) sharesID(qs []Q) bool {
	if v.id == nil {
		return false
	}

	jobs := map[store.ClaimID]string{}
	for i := range qs {
		id := v.id(&qs[i])
		job := v.job(&qs[i])
		if other, there := jobs[id]; there && other != job {
			return true
		}
		jobs[id] = job
	}
	return false
}

// retryConflicts calls tryApply until there is no conflict with another writer or ctx is done.
func (c *casStore) retryConflicts(ctx context.Context, a jobRequests) error {
	err := c.tryApply(ctx, a)
	if !errors.Is(err, ErrChanged) {
		return err
	}

	a.prefetched = nil
	a.flushWindow = flushWindow{} // Claims and heartbeats wait for the same lock.

	hash := crc32.ChecksumIEEE([]byte(a.key))
	turn := c.retryLocks[hash%uint32(len(c.retryLocks))]
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
	}

	for delay := time.Millisecond; errors.Is(err, ErrChanged); delay = wait.NextBackoff(delay, 20*time.Millisecond) {
		if ctx.Err() != nil {
			return notApplied(fmt.Errorf("every try conflicted with another writer of the job: %w", ctx.Err()))
		}
		err = c.tryApply(ctx, a)
		if errors.Is(err, ErrChanged) {
			time.Sleep(rand.N(delay))
		}
	}
	return err
}

// tryApply reads the job and evaluates the requests. If they change the job or need a barrier write,
// it writes them and evaluates them again at the time of the write. A barrier write always
// differs from the previous cell, because either Writes gains the stamp of that cell or that cell has
// no requests. The error is ErrChanged on a conflict.
func (c *casStore) tryApply(ctx context.Context, a jobRequests) error {
	l, err := c.readAndEvaluate(ctx, a)
	if err != nil {
		return notApplied(err)
	}

	p := l.job(a.job)
	if !p.modified() && !p.needsBarrier() {
		return c.confirmRefusal(ctx, a, l)
	}

	limit := c.sizeLimit()
	if err := checkGrowth(p, limit); err != nil {
		return err
	}

	next := l.cell.successor(l.head)
	next.Ask = a.encodeRequests()
	c.flushEarly(ctx, a.key, next, a.flushWindow)

	data, err := c.encodeWithin(ctx, a, l, next, limit)
	if err != nil {
		return err
	}
	rev, err := c.Set(ctx, Record{Key: a.key, Data: data}, l.head.Rev)
	if err != nil {
		return err
	}

	// The cell is written, so every error from here on is ErrUnknown. %v hides the cause's own
	// class.
	ids := l.grantedIDs()
	var at int64
	err = runParallel(1+len(ids), maxParallelWrites, func(i int) (err error) {
		if i < len(ids) {
			_, err = c.Set(ctx, ids[i], AnyRev)
		} else {
			at, err = c.writeTime(ctx, a.key, rev)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%w: write succeeded, but reading its timestamp failed: %v", store.ErrUnknown, err)
	}

	s := next.replayStep(a.key, at)
	a.evaluate(s)
	for _, r := range s.grantedIDs() { // a blocking lease may have expired before the write, which grants more claims
		isStored := slices.ContainsFunc(ids, func(id Record) bool { return id.Key == r.Key })
		if isStored {
			continue
		}
		if _, err := c.Set(ctx, r, AnyRev); err != nil {
			return fmt.Errorf("%w: write succeeded, but storing the claim id failed: %v", store.ErrUnknown, err)
		}
	}
	return nil
}

// evaluation is a job's cell and the result of evaluating requests at the time of the read.
type evaluation struct {
	*step
	head Cell
	cell *cellDoc
}

// readAndEvaluate reads the job and evaluates the requests, again and again until the evaluation
// needs no further records. It writes nothing.
func (c *casStore) readAndEvaluate(ctx context.Context, a jobRequests) (l *evaluation, err error) {
	if a.prefetched == nil {
		a.prefetched, err = c.readSnapshot(ctx, a.keys)
		if err != nil {
			return nil, err
		}
	}

	l = &evaluation{head: a.prefetched.cells[a.key]}
	l.head.Key = a.key // set even if the record does not exist
	l.cell, err = l.head.decode()
	if err != nil {
		return nil, err
	}

	now, err := c.clockAfter(ctx, l.head, a.prefetched.now)
	if err != nil {
		return nil, err
	}
	if a.checkpoint.passedBy(l.head) {
		now = min(now, max(a.checkpoint.at, l.head.Time)) // No pending write is earlier than this.
	}

	others, err := c.idsOfOtherJobs(ctx, a)
	if err != nil {
		return nil, err
	}

	var ranges []Range
	if !l.cell.Outside {
		ranges = append(ranges, prefixRange(runPrefix(a.key), allRuns)) // the cell holds the whole history
	}
	for more := a.runs; l.step == nil || len(more) > 0; more = l.missing {
		for _, r := range more {
			if err := c.fetch(ctx, a, l.cell, r, others); err != nil {
				return nil, err
			}
		}
		ranges = append(ranges, more...)

		l.step = newStep(a.space, now, ranges, l.cell.records(a.key, others))
		a.evaluate(l.step)

		p := l.job(a.job)
		historyMayOverflow := len(p.New) > 0 && p.Ended+len(p.Runs)-len(p.New) > p.HistorySize
		if l.oldestLimit(a.key) == 0 && historyMayOverflow {
			// A lease may expire before the write. Its run then enters the history, which must be
			// trimmed.
			l.missing = append(l.missing, prefixRange(runPrefix(a.key), 2*len(p.Runs)+trimFirst))
			continue
		}
		for _, p := range l.changedJobs() {
			l.trim(p) // may add ranges to l.missing
		}
	}
	return l, nil
}

// idsOfOtherJobs returns the prefetched records of those claim ids that another job still holds.
func (c *casStore) idsOfOtherJobs(ctx context.Context, a jobRequests) (recordMap, error) {
	ids := recordMap{}
	for _, key := range a.keys {
		id := a.prefetched.cells[key]
		if key == a.key || len(id.Data) == 0 {
			continue
		}

		held, err := c.heldByOtherJob(ctx, a, id)
		if err != nil {
			return nil, err
		}
		if held {
			ids[key] = id.Data
		}
	}
	return ids, nil
}
