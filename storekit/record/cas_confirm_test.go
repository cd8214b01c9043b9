package record

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// plainCells hides the optional interfaces of Cells, such as Confirmer.
type plainCells struct{ Cells }

// earlyCells timestamps a write with the writer's clock, and commits it after beforeCommit returns.
// It is not a Confirmer. Its tests run in a synctest bubble, so they do not depend on real time.
type earlyCells struct {
	Cells
	m            *cellMemory
	skew         time.Duration // added to the timestamps of writes
	beforeCommit func()
}

func newEarlyCells(m *cellMemory, beforeCommit func()) *earlyCells {
	return &earlyCells{Cells: m, m: m, beforeCommit: beforeCommit}
}

func (c *earlyCells) Now(context.Context) (int64, error) {
	return time.Now().UnixMilli(), nil
}

func (c *earlyCells) Set(_ context.Context, r Record, rev uint64) (uint64, error) {
	at := time.Now().Add(c.skew).UnixMilli()
	c.beforeCommit()

	c.m.mu.Lock()
	defer c.m.mu.Unlock()
	if rev != AnyRev && c.m.cells[r.Key].Rev != rev {
		return 0, ErrChanged
	}
	c.m.rev++
	c.m.cells[r.Key] = Cell{Record: r, Rev: c.m.rev, Time: at}
	return c.m.rev, nil
}

func delay(d time.Duration) func() { return func() { time.Sleep(d) } }

// A finish that is pending while a claim is refused must not take effect before that refusal.
func TestCellRefusalDefeatsPendingWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, slot := newCells(0), time.Now().UnixMilli()
		holder := open(t, Steps(newEarlyCells(m, delay(2*time.Second))), "n")
		defer flushesOf(holder).stop()
		other := open(t, Steps(newEarlyCells(m, delay(0))), "n")
		q := newClaim("j", slot)
		token := mustWin(t, holder, q).Token
		var finish sync.WaitGroup
		finish.Go(func() { mustFinish(t, holder, q, token) })
		time.Sleep(time.Second)

		refusedAt := time.Now().UnixMilli()
		if a, err := other.Claim(t.Context(), newClaim("j", slot)); err != nil || a.Verdict != store.VerdictRunning {
			t.Errorf("claim during the finish = %+v, %v; want running", a, err)
		}
		finish.Wait()
		if finishedAt := m.cells["job.n.j"].Time; finishedAt < refusedAt {
			t.Errorf("the run finished %d ms before a claim was refused because it was running", refusedAt-finishedAt)
		}
	})
}

// If the pending write wins the conflict with the confirming write, the claim is evaluated again.
func TestCellRefusalYieldsToPendingWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, slot := newCells(0), time.Now().UnixMilli()
		b := open(t, Steps(newEarlyCells(m, delay(2*time.Second))), "n")
		defer flushesOf(b).stop()
		q, next := newClaim("j", slot), newClaim("j", slot+1)
		next.Overlap = store.OverlapSkip
		token := mustWin(t, b, q).Token

		var finish sync.WaitGroup
		defer finish.Wait()
		finish.Go(func() { mustFinish(t, b, q, token) })
		time.Sleep(time.Second)
		mustWin(t, b, next)
	})
}

// A confirming write changes nothing that a caller can see, even if its timestamp is before that of
// the previous write. A job without a record does not get one.
func TestCellConfirmingWriteKeepsJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, slot := newCells(0), time.Now().UnixMilli()
		behind := newEarlyCells(m, delay(0))
		behind.skew = -5 * time.Second
		holder := open(t, Steps(newEarlyCells(m, delay(0))), "n")
		other := open(t, Steps(behind), "n")
		q := newClaim("j", slot)
		mustWin(t, holder, q)

		for job, writes := range map[string]uint64{"a": 0, "j": 1} {
			before := m.rev
			a, err := other.Heartbeat(t.Context(), store.HeartbeatRequest{Job: job, Slot: slot, Token: 1, Lease: time.Hour})
			if err != nil || a.Renewed {
				t.Fatalf("stale heartbeat of %q = %+v, %v; want a refusal", job, a, err)
			}
			if got := m.rev - before; got != writes {
				t.Fatalf("stale heartbeat of %q made %d writes, want %d", job, got, writes)
			}
		}

		if u, err := holder.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(u.Runs) != 1 || u.Runs[0].Left != q.Lease {
			t.Errorf("unfinished runs = %+v, %v; want one with its whole lease", u, err)
		}
		if got, err := holder.Jobs(t.Context(), store.JobsRequest{Limit: 9}); err != nil || len(got.Jobs) != 1 {
			t.Errorf("jobs = %+v, %v; want only j", got, err)
		}
	})
}

// Thirty instances that are refused without interruption block neither each other nor the holder,
// although the holder's writes are slower than theirs.
func TestCellRefusalsDoNotStarveHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, slot := newCells(0), time.Now().UnixMilli()
		holder := open(t, Steps(newEarlyCells(m, delay(20*time.Millisecond))), "n")
		token := mustWin(t, holder, newClaim("j", slot)).Token

		var losers sync.WaitGroup
		var stop atomic.Bool
		for i := range 30 {
			b := open(t, Steps(newEarlyCells(m, delay(time.Duration(1+i%5)*time.Millisecond))), "n")
			losers.Go(func() {
				for !stop.Load() {
					start := time.Now()
					a, err := b.Claim(t.Context(), newClaim("j", slot))
					if took := time.Since(start); err != nil || a.Verdict != store.VerdictRunning || took > 2*minConfirmInterval {
						t.Errorf("claim = %+v, %v, after %v; want running, within two intervals", a, err, took)
						return
					}
					time.Sleep(time.Millisecond)
				}
			})
		}

		for range 5 {
			time.Sleep(35 * time.Millisecond)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if a, err := holder.Heartbeat(ctx, store.HeartbeatRequest{Job: "j", Slot: slot, Token: token, Lease: time.Minute}); err != nil || !a.Renewed {
				t.Errorf("heartbeat = %+v, %v; want it renewed", a, err)
			}
			cancel()
		}

		stop.Store(true)
		losers.Wait()
	})
}

// Confirming writes do not displace the timestamp that the winner has yet to read.
func TestCellRefusalsKeepWinnersTimestamp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newCells(noon)
		b := open(t, Steps(plainCells{m}), "n")
		m.set = func(_ Record, write func()) error {
			write()
			m.set = nil
			for range 2 * maxWriteStamps {
				if _, err := b.Claim(t.Context(), newClaim("j", noon)); err != nil {
					t.Error(err)
				}
			}
			return nil
		}
		mustWin(t, b, newClaim("j", noon))
	})
}

func TestCellFailedConfirmationIsNotApplied(t *testing.T) {
	m := newCells(noon)
	b := open(t, Steps(plainCells{m}), "n")
	mustWin(t, b, newClaim("j", noon))
	m.set = func(Record, func()) error { return fmt.Errorf("%w: connection reset", store.ErrUnknown) }
	if _, err := b.Claim(t.Context(), newClaim("j", noon)); !errors.Is(err, store.ErrNotApplied) || errors.Is(err, store.ErrUnknown) {
		t.Errorf("error = %v; want only ErrNotApplied", err)
	}
}
