package connpool

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// lenderOf returns a lender without idle connections.
func lenderOf(t *testing.T, size int) *Lender[int] {
	return &Lender[int]{Pool: t, Size: size, Stats: func() (int, int) { return 0, 0 }}
}

const lease = 30 * time.Second

// claim tracks a claim of the job "j" that gets the given verdict. After a grant, the pool holds a
// run.
func (f *fixture) claim(verdict store.Verdict) {
	f.TrackClaims([]store.ClaimRequest{{Job: "j", Lease: lease}}, func() []store.Result[store.ClaimAnswer] {
		f.wait(Bulk)
		return []store.Result[store.ClaimAnswer]{{Answer: store.ClaimAnswer{Verdict: verdict, Token: 1}}}
	})
}

func (f *fixture) heartbeat(renewed bool) {
	requests := []store.HeartbeatRequest{{Job: "j", Token: 1, Lease: lease}}
	results := []store.Result[store.HeartbeatAnswer]{{Answer: store.HeartbeatAnswer{Renewed: renewed}}}
	f.TrackHeartbeats(requests, results)
}

// finish tracks a finish that returns sendErr if it is sent.
func (f *fixture) finish(outcome store.Outcome, sendErr error) error {
	send := func(context.Context, []store.FinishRequest) []store.Result[store.FinishAnswer] {
		return []store.Result[store.FinishAnswer]{{Err: sendErr}}
	}
	return f.TrackFinishes(context.Background(), []store.FinishRequest{{Job: "j", Token: 1, Outcome: outcome}}, send)[0].Err
}

func TestBorrowedConnectionIsKeptOnlyWhileRunsAreHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(c *Config[int]) { c.Lender = lenderOf(t, 4) })
		f.claim(store.VerdictRunning)
		f.wantOpen("after a refusal", 0)

		for name, end := range map[string]func(){
			"a finish":                   func() { f.finish(store.OutcomeSuccess, nil) },
			"a lost lease":               func() { f.heartbeat(false) },
			"a lease without heartbeats": func() { time.Sleep(lease + time.Second) },
		} {
			f.claim(store.VerdictWon)
			for range 3 {
				time.Sleep(lease - time.Second)
				f.wantOpen("while the run is held", 1)
				f.heartbeat(true)
			}

			end()
			f.wantOpen("after "+name, 0)
		}
	})
}

func TestLendersLastConnectionIsNeverKept(t *testing.T) {
	for size := 1; size <= 3; size++ {
		synctest.Test(t, func(t *testing.T) {
			kept := 0
			for range 3 {
				f := newFixture(t, func(c *Config[int]) { c.Lender = lenderOf(t, size) })
				f.claim(store.VerdictWon)
				kept += int(f.open.Load())
			}

			if kept != size-1 {
				t.Errorf("three backends keep %d of %d connections; want %d", kept, size, size-1)
			}
		})
	}
}

// wantOpen counts only the connections of the service's pool, and not the extra one.
func TestKeptConnectionIsExchangedForExtraOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const extra = -1
		var allowed, extraOpen atomic.Bool
		var tries, inUse atomic.Int32
		f := newFixture(t, func(c *Config[int]) {
			c.Lender = lenderOf(t, 4)
			c.Lender.Stats = func() (int, int) { return 0, int(inUse.Load()) }
			c.Lender.OpenExtra = func(context.Context) (int, error) {
				tries.Add(1)
				if !allowed.Load() {
					return 0, errFull
				}
				extraOpen.Store(true)
				return extra, nil
			}
			closeBorrowed := c.Close
			c.Close = func(conn int) {
				if conn == extra {
					extraOpen.Store(false)
				} else {
					closeBorrowed(conn)
				}
			}
		})

		f.claim(store.VerdictWon)
		time.Sleep(5 * reviewInterval)
		f.wantOpen("while the pool has room", 1)
		if tries.Load() != 0 {
			t.Errorf("%d tries to open the extra connection while the pool has room; want 0", tries.Load())
		}

		inUse.Store(4)
		time.Sleep(extraRetryDelay)
		f.wantOpen("while the server refuses", 1)
		if tries.Load() != 1 {
			t.Errorf("%d tries to open the extra connection; want 1", tries.Load())
		}

		allowed.Store(true)
		time.Sleep(reviewInterval)
		f.wantOpen("beside the extra connection", 0)

		inUse.Store(3)
		time.Sleep(reviewInterval)
		f.wantOpen("when the pool has room again", 1)
		if extraOpen.Load() {
			t.Error("the extra connection is kept although the pool has room")
		}

		inUse.Store(4)
		time.Sleep(reviewInterval)
		f.wantOpen("when the pool is exhausted again", 0)

		// The extra connection serves heartbeats, and is closed when the run is lost.
		f.room.Store(0)
		f.wantWait(Heartbeat, 0)
		f.heartbeat(false)
		if extraOpen.Load() {
			t.Error("the extra connection is kept without a run")
		}
	})
}

func TestFailingFinishKeepsTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(c *Config[int]) { c.Lender = lenderOf(t, 4) })
		f.claim(store.VerdictWon)
		for range 3 {
			time.Sleep(lease - time.Second)
			f.wantOpen("while the finish is resent", 1)
			f.finish(store.OutcomeSuccess, store.ErrUnknown)
		}

		time.Sleep(lease + time.Second)
		f.wantOpen("a lease after the last finish", 0)
	})
}

func TestExtraConnectionBypassesHangingAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hanging, tries atomic.Int32
		f := newFixture(t, func(c *Config[int]) {
			open := c.Open
			c.Lender = lenderOf(t, 1)
			c.Lender.Connecting = func() int { return int(hanging.Load()) }
			c.Lender.OpenExtra = func(ctx context.Context) (int, error) {
				tries.Add(1)
				return open(ctx)
			}
			c.Open = func(ctx context.Context) (int, error) {
				if hanging.Load() > 0 {
					return 0, context.DeadlineExceeded
				}
				return open(ctx)
			}
		})

		// The service may be opening the last connection that the server allows.
		f.claim(store.VerdictWon)
		hanging.Store(1)
		time.Sleep(2 * reviewInterval)
		if got := tries.Load(); got != 0 {
			t.Errorf("%d tries to open the extra connection before borrowing has failed; want 0", got)
		}

		f.room.Store(0)
		if err := f.Do(t.Context(), Heartbeat, lasting(0)); err == nil {
			t.Fatal("a heartbeat succeeded during the outage")
		}
		time.Sleep(2 * reviewInterval)

		f.room.Store(1)
		for range 3 {
			time.Sleep(reviewInterval)
			f.wantOpen("after the outage", 1)
			f.wantWait(Heartbeat, 0)
		}
	})
}

func TestClosedLenderIsReplacedOnlyWhileRunsAreHeld(t *testing.T) {
	for _, size := range []int{1, 4} {
		synctest.Test(t, func(t *testing.T) {
			errPoolClosed := errors.New("closed pool")
			var closed atomic.Bool
			f := newFixture(t, func(c *Config[int]) {
				open := c.Open
				c.Lender = lenderOf(t, size)
				c.Lender.OpenExtra = open
				c.Lender.ErrClosed = errPoolClosed
				c.Open = func(ctx context.Context) (int, error) {
					if closed.Load() {
						return 0, errPoolClosed
					}
					return open(ctx)
				}
			})

			f.claim(store.VerdictWon)
			closed.Store(true)
			f.room.Store(0)
			time.Sleep(2 * reviewInterval)
			if err := f.Do(t.Context(), Finish, lasting(0)); !errors.Is(err, errFull) {
				t.Errorf("size %d, on a full server: got %v; want %v", size, err, errFull)
			}

			f.room.Store(1)
			f.wantWait(Finish, 0)
			f.heartbeat(false)
			f.wantOpen("without a run", 0)

			f.TrackClaims(nil, func() []store.Result[store.ClaimAnswer] {
				if err := f.Do(t.Context(), Bulk, lasting(0)); !errors.Is(err, errPoolClosed) {
					t.Errorf("size %d, a claim without a run: got %v; want %v", size, err, errPoolClosed)
				}
				return nil
			})
		})
	}
}

func TestUnresponsiveIdleConnectionsAreProbedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var idle atomic.Int32
		idle.Store(20)
		f := newFixture(t, func(c *Config[int]) {
			c.Lender = lenderOf(t, 0)
			c.Lender.Stats = func() (int, int) { return max(int(idle.Load()), 0), 0 }
			open := c.Open
			c.Open = func(ctx context.Context) (int, error) {
				if idle.Add(-1) >= 0 {
					<-ctx.Done()
					return 0, ctx.Err()
				}
				return open(ctx)
			}
		})

		f.wantWait(Bulk, 2*probeTimeout)
	})
}

func TestExhaustedLenderIsLoggedOncePerEpisode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		var inUse atomic.Int32
		f := newFixture(t, func(c *Config[int]) {
			c.Lender = lenderOf(t, 4)
			c.Lender.Log = slog.New(slog.NewTextHandler(&log, nil))
			c.Lender.Stats = func() (int, int) { return 0, int(inUse.Load()) }
		})

		f.room.Store(0)
		// Each series of 4 connections in use is one episode of exhaustion.
		for _, n := range []int32{3, 4, 4, 4, 0, 4, 4} {
			inUse.Store(n)
			err := f.Do(t.Context(), Bulk, lasting(0))
			if named := strings.Contains(err.Error(), "all 4 connections of the pool"); named != (n == 4) {
				t.Errorf("with %d of 4 connections in use: %v", n, err)
			}
		}

		if n := strings.Count(log.String(), "pool is exhausted"); n != 2 {
			t.Errorf("two episodes were logged %d times:\n%s", n, &log)
		}
	})
}
