package schedulertest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/rowlock"
)

// rowLocks are the locks of a store whose commits hold the rows of their jobs, as on MySQL with a binary log.
type rowLocks struct {
	commitTime time.Duration

	mu     sync.Mutex
	freeAt map[string]time.Time // by job
}

func newRowLocks(commitTime time.Duration) *rowLocks {
	return &rowLocks{commitTime: commitTime, freeAt: map[string]time.Time{}}
}

// rowStore is one instance's connection to such a store. Its batches skip locked rows; see package rowlock.
type rowStore struct {
	store.Store
	locks *rowLocks
}

func (s *rowStore) Batches() store.Batches {
	return store.Batches{
		Of: s,
		Claim: skipLocked(s.locks, s.Claim,
			func(q store.ClaimRequest) string { return q.Job },
			func(a store.ClaimAnswer) bool { return a.Verdict == store.VerdictWon }),
		Heartbeat: skipLocked(s.locks, s.Heartbeat,
			func(q store.HeartbeatRequest) string { return q.Job },
			func(a store.HeartbeatAnswer) bool { return a.Renewed }),
		Finish: skipLocked(s.locks, s.Finish,
			func(q store.FinishRequest) string { return q.Job },
			func(a store.FinishAnswer) bool { return a.Recorded }),
	}
}

// skipLocked returns the batch form of call. A request for which writes returns true locks its job's row
// until the batch has committed, even if the caller gives up.
func skipLocked[Q, A any](
	l *rowLocks, call func(context.Context, Q) (A, error), jobOf func(Q) string, writes func(A) bool,
) func(context.Context, []Q) []store.Result[A] {
	send := func(ctx context.Context, qs []Q, maxWait time.Duration) []store.Result[A] {
		results := slices.Repeat([]store.Result[A]{{Err: rowlock.ErrLocked}}, len(qs))
		var busyFor time.Duration

		l.mu.Lock()
		now := time.Now()
		evaluated := false
		for i, q := range qs {
			if now.Before(l.freeAt[jobOf(q)]) {
				continue
			}

			evaluated = true
			results[i].Answer, results[i].Err = call(ctx, q)
			if results[i].Err == nil && writes(results[i].Answer) {
				l.freeAt[jobOf(q)] = now.Add(l.commitTime)
				busyFor = l.commitTime
			}
		}
		l.mu.Unlock()

		if !evaluated {
			busyFor = maxWait // the delay of the next poll
		}
		select {
		case <-time.After(busyFor):
			return results
		case <-ctx.Done():
			return slices.Repeat([]store.Result[A]{{Err: ctx.Err()}}, len(qs))
		}
	}

	return func(ctx context.Context, qs []Q) []store.Result[A] { return rowlock.Retry(ctx, qs, send) }
}
