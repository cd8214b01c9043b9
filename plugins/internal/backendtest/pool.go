package backendtest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// runJob claims, renews and finishes a run of a new job.
func runJob(ctx context.Context, b store.Store) error {
	q := newClaim()
	won, err := b.Claim(ctx, q)
	if err != nil || won.Verdict != store.VerdictWon {
		return fmt.Errorf("claim = %+v, %w", won, err)
	}
	if a, err := b.Heartbeat(ctx, heartbeatOf(q, won)); err != nil || !a.Renewed {
		return fmt.Errorf("heartbeat = %+v, %w", a, err)
	}
	if a, err := b.Finish(ctx, finishOf(q, won, store.OutcomeSuccess)); err != nil || !a.Recorded {
		return fmt.Errorf("finish = %+v, %w", a, err)
	}
	return nil
}

// Pool is the fixture of the tests of a backend's connection pool.
type Pool struct {
	// Backend is connected through Link.
	Backend store.Store
	Link    *Link
	// EndIfStalled ends the test as inconclusive if a stalled machine explains a driver's error.
	// It may be nil, because timeouts are always inconclusive.
	EndIfStalled func(testing.TB, error)
}

// mustRunJobs runs n jobs concurrently, and stops the test on an error.
func (p Pool) mustRunJobs(t *testing.T, n int) {
	t.Helper()
	errs := make([]error, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { errs[i] = runJob(t.Context(), p.Backend) })
	}
	all.Wait()

	var worst error // a timeout must not hide another error
	for _, err := range errs {
		if err != nil && (worst == nil || transient.Timeout(worst)) {
			worst = err
		}
	}

	if worst != nil {
		if p.EndIfStalled != nil {
			p.EndIfStalled(t, worst)
		}
		testerr.Fatal(t, worst)
	}
}

// GrowsShrinksAndCloses checks that the pool grows to between minConns and maxConns connections
// while each response takes delay, and closes them when they are no longer needed.
func (p Pool) GrowsShrinksAndCloses(t *testing.T, delay time.Duration, minConns, maxConns int64) {
	b, l := p.Backend, p.Link
	l.delay.Store(int64(delay))

	var workers sync.WaitGroup
	var grown atomic.Bool
	growing, cancel := context.WithTimeout(t.Context(), await.Timeout)
	defer cancel()
	for range 12 { // each loops by itself, because the pool grows only while the queue never empties
		workers.Go(func() {
			for !grown.Load() && growing.Err() == nil {
				if err := runJob(t.Context(), b); err != nil {
					testerr.Error(t, err)
					return
				}
				if l.open.Load() >= minConns {
					grown.Store(true)
				}
			}
		})
	}
	workers.Wait()

	if !grown.Load() {
		inconclusive.Fatalf(t, "%d connections while calls queued; want at least %d", l.open.Load(), minConns)
	}
	if n := l.open.Load(); n > maxConns {
		t.Errorf("%d connections; want at most %d", n, maxConns)
	}

	l.delay.Store(0)
	await.Until(t, "at most 2 connections remain while a few calls continue", func() bool {
		time.Sleep(250 * time.Millisecond)
		return runJob(t.Context(), b) == nil && l.open.Load() <= 2
	})
	await.Until(t, "unused connections close", func() bool { return l.open.Load() == 0 })
	p.mustRunJobs(t, 1)
}

// OneConnectionServesAllCalls checks that no call fails when the pool tries to grow because each
// response takes delay. The server or the link must refuse a second connection.
func (p Pool) OneConnectionServesAllCalls(t *testing.T, delay time.Duration) {
	p.Link.delay.Store(int64(delay))
	for refused := false; !refused; refused = p.Link.Accepted() > 1 {
		p.mustRunJobs(t, 20)
	}
}

// TimeoutKeepsConnection checks that a caller's timeout does not close a slow connection, and that
// dead connections are replaced. It returns the joined errors of the claims that timed out.
func (p Pool) TimeoutKeepsConnection(t *testing.T) (timeouts error) {
	l := p.Link
	claimWithin := func(timeout time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		_, err := p.Backend.Claim(ctx, newClaim())
		return err
	}

	for range 5 {
		l.frozen.Lock()
		err := claimWithin(50 * time.Millisecond)
		l.frozen.Unlock()
		if err == nil {
			t.Fatal("a claim succeeded without a response")
		}
		timeouts = errors.Join(timeouts, err)
		p.mustRunJobs(t, 1)
	}
	if closed := int64(l.Accepted()) - l.open.Load(); closed > 1 { // a stalled machine can cost one
		t.Errorf("5 timeouts closed %d connections; want at most 1", closed)
	}

	l.Silence()
	await.Success(t, "dead connections are replaced", func() error { return claimWithin(time.Second) })
	return timeouts
}

// Exhaust takes every free connection of a service's pool, and returns a function that releases them.
type Exhaust func() (release func())

// RenewsWhilePoolIsExhausted checks that b keeps a connection of a service's pool exactly while it
// holds a run. The function isIdle reports whether all connections are in the pool.
func RenewsWhilePoolIsExhausted(t *testing.T, b store.Store, exhaust Exhaust, isIdle func() bool) {
	await.Until(t, "no connection is held without runs", isIdle)

	q := newClaim()
	q.Lease = time.Hour
	won := MustClaim(t, b, q, store.VerdictWon)

	release := exhaust()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if a, err := b.Heartbeat(ctx, heartbeatOf(q, won)); err != nil || !a.Renewed {
		t.Errorf("the first heartbeat = %+v, %v; want the lease renewed", a, err)
	}
	if a, err := b.Finish(ctx, finishOf(q, won, store.OutcomeSuccess)); err != nil {
		testerr.Error(t, err)
	} else if !a.Recorded {
		t.Errorf("finish = %+v; want it recorded", a)
	}
	release()
	await.Until(t, "the connection is returned after the finish", isIdle)

	q = newClaim() // never finished
	q.Lease = time.Second
	MustClaim(t, b, q, store.VerdictWon)
	await.Until(t, "the connection is returned after the lease", isIdle)
}

// HeartbeatWaitsForExhaustedPool checks that a heartbeat is not applied while the service uses the
// only connection of its pool, and succeeds afterwards. The error must contain the words.
func HeartbeatWaitsForExhaustedPool(t *testing.T, b store.Store, exhaust Exhaust, words ...string) {
	q := newClaim()
	q.Lease = time.Hour
	beat := heartbeatOf(q, MustClaim(t, b, q, store.VerdictWon))

	release := exhaust()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := b.Heartbeat(ctx, beat)
	release()

	if !errors.Is(err, store.ErrNotApplied) {
		t.Fatalf("heartbeat: %v; want not applied", err)
	}
	WantWords(t, err.Error(), words)
	MustRenew(t, b, beat)
}
