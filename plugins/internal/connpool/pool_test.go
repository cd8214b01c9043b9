package connpool

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

var errFull = errors.New("too many clients")

// fixture is a pool with the default sizes on a server that counts connections.
type fixture struct {
	*Pool[int]
	t            *testing.T
	open, opened atomic.Int32
	room         atomic.Int32 // the server's limit
}

func newFixture(t *testing.T, change func(*Config[int])) *fixture {
	f := &fixture{t: t}
	f.room.Store(100)
	cfg := Config[int]{
		Size: 4, RenewalSize: 2, Timeout: time.Minute,
		Open: func(context.Context) (int, error) {
			if f.open.Load() >= f.room.Load() {
				return 0, errFull
			}
			f.open.Add(1)
			return int(f.opened.Add(1)), nil
		},
		Close: func(int) { f.open.Add(-1) },
	}
	if change != nil {
		change(&cfg)
	}
	f.Pool = New(cfg)
	t.Cleanup(func() {
		f.Close()
		f.wantOpen("after Close", 0)
	})
	return f
}

// lasting returns a call that takes d.
func lasting(d time.Duration) func(context.Context, int) error {
	return func(ctx context.Context, _ int) error {
		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// start starts n calls that take d each.
func (f *fixture) start(n int, priority Priority, d time.Duration) {
	for range n {
		go f.Do(f.t.Context(), priority, lasting(d))
	}
	synctest.Wait()
}

// wait returns how long a call waits for a connection.
func (f *fixture) wait(priority Priority) time.Duration {
	f.t.Helper()
	begin := time.Now()
	if err := f.Do(f.t.Context(), priority, lasting(0)); err != nil {
		f.t.Fatal(err)
	}
	return time.Since(begin)
}

func (f *fixture) wantOpen(when string, want int32) {
	f.t.Helper()
	synctest.Wait()
	if got := f.open.Load(); got != want {
		f.t.Errorf("%s: %d connections are open; want %d", when, got, want)
	}
}

func TestGrowsWhileCallsQueueAndShrinksToZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.start(10, Bulk, time.Millisecond)
		time.Sleep(time.Second)
		f.wantOpen("after a few fast calls", 1)
		f.start(40, Bulk, 100*time.Millisecond)
		time.Sleep(3 * time.Second)
		f.wantOpen("after a short burst", 2)
		for _, priority := range []Priority{Bulk, Poll, Finish, Heartbeat} {
			f.start(500, priority, 50*time.Millisecond)
		}
		time.Sleep(15 * time.Second)
		f.wantOpen("under lasting load", 6)
		time.Sleep(25 * time.Second)
		f.wantOpen("after the load", 2)
		opened := f.opened.Load()
		for range 6 {
			f.wait(Poll)
			time.Sleep(10 * time.Second)
		}
		f.wantOpen("while polling", 1)
		if f.opened.Load() != opened {
			t.Error("a poll opened a connection")
		}
		time.Sleep(defaultIdleTimeout)
		f.wantOpen("without calls", 0)
	})
}

func TestSlowServerGetsNoMoreConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.start(1, Poll, 2*time.Second)
		time.Sleep(3 * time.Second)
		f.start(5, Heartbeat, 2*time.Second)
		time.Sleep(11 * time.Second)
		f.wantOpen("after slow heartbeats", 1)
	})
}

func TestSlowConnectsDelayGrowth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(cfg *Config[int]) {
			open := cfg.Open
			cfg.Open = func(ctx context.Context) (int, error) { time.Sleep(time.Second); return open(ctx) }
		})
		f.start(2, Bulk, time.Hour)
		time.Sleep(3 * time.Second)
		if got := f.wait(Finish); got < maxOpenTimeWait || got > maxOpenTimeWait+time.Second {
			t.Errorf("a finish waited %v; want about %v", got, maxOpenTimeWait)
		}
	})
}

func TestOneConnectionServesAllCallsByPriority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.room.Store(1)
		f.start(1, Bulk, 3*time.Second)
		served := make(chan Priority, priorities)
		for _, priority := range []Priority{Bulk, Poll, Finish, Heartbeat} {
			go func() {
				if err := f.Do(t.Context(), priority, func(context.Context, int) error { served <- priority; return nil }); err != nil {
					t.Errorf("priority %d: %v", priority, err)
					served <- priority
				}
			}()
			synctest.Wait()
		}
		if got := []Priority{<-served, <-served, <-served, <-served}; !slices.IsSorted(got) {
			t.Errorf("served in the order %v", got)
		}
		synctest.Wait() // for the last call to return
	})
}

func TestFailureToOpenTheOnlyConnectionIsReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.room.Store(0)
		begin := time.Now()
		if err := f.Do(t.Context(), Bulk, lasting(0)); !errors.Is(err, errFull) || !errors.As(err, new(*NotSentError)) {
			t.Errorf("got %v; want the server's refusal", err)
		}
		f.room.Store(1)
		if f.wait(Bulk); time.Since(begin) > 0 {
			t.Errorf("the calls waited %v", time.Since(begin))
		}
	})
}

func TestBlockedCallsLeaveRoomForOthers(t *testing.T) {
	for priority, maxWait := range map[Priority]time.Duration{Heartbeat: heartbeatWait, Finish: urgentWait, Poll: urgentWait} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, nil)
			f.start(10, Bulk, time.Hour)
			time.Sleep(baseWait)
			synctest.Wait()
			if got := f.wait(priority); got > maxWait {
				t.Errorf("priority %d waited %v behind blocked claims; want at most %v", priority, got, maxWait)
			}
			f.start(10, Finish, time.Hour)
			time.Sleep(10 * time.Second)
			f.wantOpen("with blocked claims and finishes", 5)
			if got := f.wait(Poll) + f.wait(Heartbeat); got > 0 {
				t.Errorf("a poll and a heartbeat waited %v for the last connection", got)
			}
		})
	}
}

func TestSentCallOutlivesItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		abandon := func(d time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			begin := time.Now()
			if err := f.Do(ctx, Bulk, lasting(d)); !errors.Is(err, ErrAbandoned) || time.Since(begin) != time.Second {
				t.Errorf("got %v after %v; want ErrAbandoned at the deadline", err, time.Since(begin))
			}
		}
		abandon(5 * time.Second)
		time.Sleep(5 * time.Second)
		f.wantOpen("after a slow call", 1)
		abandon(time.Hour)
		time.Sleep(time.Minute)
		f.wantOpen("after Timeout", 0)
		abandon(time.Hour)
		begin := time.Now()
		if f.Close(); time.Since(begin) > 0 {
			t.Errorf("Close waited %v for an abandoned call", time.Since(begin))
		}
	})
}

func TestAbandonedCallIsInterruptedOnlyIfItHoldsUpOthers(t *testing.T) {
	for name, c := range map[string]struct {
		size     int
		openTime time.Duration
		wantOpen int32
	}{
		"at the limit":    {1, 0, 1},
		"below the limit": {4, 0, 2},
		"slow connects":   {1, time.Second / 2, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, func(cfg *Config[int]) {
				open := cfg.Open
				cfg.Size = c.size
				cfg.Open = func(ctx context.Context) (int, error) { time.Sleep(c.openTime); return open(ctx) }
			})
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			f.Do(ctx, Bulk, lasting(time.Hour))
			f.wait(Heartbeat)
			time.Sleep(2 * minStragglerWait)
			f.wantOpen(name, c.wantOpen)
		})
	}
}

func TestCallIsNotSentAfterItsCallerGaveUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(c *Config[int]) {
			c.Check = func(context.Context, int, time.Duration) bool { time.Sleep(2 * time.Second); return true }
		})
		f.wait(Bulk)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := f.Do(ctx, Bulk, func(context.Context, int) error { t.Error("the call was sent"); return nil })
		if !errors.As(err, new(*NotSentError)) {
			t.Errorf("got %v; want a NotSentError", err)
		}
		time.Sleep(2 * time.Second)
		f.wantOpen("after the check", 1)
	})
}

func TestPanicReachesTheCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		defer func() {
			if got := recover(); got != "bug" {
				t.Errorf("recovered %v; want the call's panic", got)
			}
		}()
		f.Do(t.Context(), Bulk, func(context.Context, int) error { panic("bug") })
	})
}

func TestStaleConnectionsAreReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(c *Config[int]) {
			c.Check = func(_ context.Context, conn int, _ time.Duration) bool { return conn != 1 }
		})
		f.wait(Bulk)
		f.start(1, Bulk, time.Second)
		if f.wantOpen("after a failed check", 1); f.opened.Load() != 2 {
			t.Errorf("%d connections were opened; want 2", f.opened.Load())
		}
		f.Reset()
		time.Sleep(time.Second)
		f.wantOpen("after Reset", 0)
	})
}

const lease = 30 * time.Second

func (f *fixture) claim(verdict store.Verdict) {
	f.TrackClaims([]store.ClaimRequest{{Job: "j", Lease: lease}}, func() []store.Result[store.ClaimAnswer] {
		f.wait(Bulk)
		return []store.Result[store.ClaimAnswer]{{Answer: store.ClaimAnswer{Verdict: verdict, Token: 1}}}
	})
}

func (f *fixture) heartbeat(renewed bool) {
	f.TrackHeartbeats([]store.HeartbeatRequest{{Job: "j", Token: 1, Lease: lease}}, []store.Result[store.HeartbeatAnswer]{{Answer: store.HeartbeatAnswer{Renewed: renewed}}})
}

func TestBorrowedConnectionIsKeptOnlyWhileRunsAreHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(c *Config[int]) { c.Lender = &Lender{Pool: t, Size: 4} })
		f.claim(store.VerdictRunning)
		f.wantOpen("after a refusal", 0)
		for name, end := range map[string]func(){
			"a finish": func() {
				f.TrackFinishes([]store.FinishRequest{{Job: "j", Token: 1}}, make([]store.Result[store.FinishAnswer], 1))
			},
			"a lost lease":               func() { f.heartbeat(false) },
			"a lease without heartbeats": func() { time.Sleep(lease) },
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
				f := newFixture(t, func(c *Config[int]) { c.Lender = &Lender{Pool: t, Size: size} })
				f.claim(store.VerdictWon)
				kept += int(f.open.Load())
			}
			if kept != size-1 {
				t.Errorf("three backends keep %d of %d connections; want %d", kept, size, size-1)
			}
		})
	}
}

// abandon starts n blocked claims, and returns when their callers have given up.
func (f *fixture) abandon(n int) {
	for range n {
		ctx, cancel := context.WithTimeout(f.t.Context(), time.Second)
		if err := f.Do(ctx, Bulk, lasting(time.Hour)); !errors.Is(err, ErrAbandoned) {
			f.t.Errorf("got %v; want ErrAbandoned", err)
		}
		cancel()
	}
	synctest.Wait()
}

func (f *fixture) wantWait(priority Priority, atMost time.Duration) {
	f.t.Helper()
	if got := f.wait(priority); got > atMost {
		f.t.Errorf("priority %d waited %v; want at most %v", priority, got, atMost)
	}
}

func TestSlowPollDelaysHeartbeatOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.Do(t.Context(), Poll, lasting(2*time.Second))
		f.start(1, Bulk, time.Hour)
		f.wantWait(Heartbeat, maxHeartbeatWait)
	})
}

func TestAbandonedCallReleasesTheOnlyConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(c *Config[int]) { c.Lender = &Lender{Pool: t, Size: 1} })
		f.abandon(1)
		f.wantOpen("at the caller's deadline", 0)

		f = newFixture(t, nil)
		f.room.Store(1)
		f.abandon(1)
		f.wantWait(Heartbeat, baseWait+heartbeatWait)
	})
}

func TestAbandonedClaimsDoNotDelayOthers(t *testing.T) {
	for n := 1; n <= 3; n++ {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, nil)
			f.abandon(n)
			f.wantWait(Bulk, baseWait)
		})
	}
}

func TestAbandonedCallsDoNotGrowThePoolWhileConnectsAreSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(cfg *Config[int]) {
			open := cfg.Open
			cfg.Open = func(ctx context.Context) (int, error) { time.Sleep(time.Second / 2); return open(ctx) }
		})
		f.abandon(2)
		f.start(1, Bulk, 0)
		time.Sleep(growthWait)
		f.wantOpen("on an overloaded server", 2)
	})
}

func TestRefusalIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.room.Store(1)
		f.start(2, Bulk, 100*time.Millisecond)
		time.Sleep(10 * time.Second)
		f.room.Store(2)
		f.start(1, Bulk, time.Hour)
		f.wantWait(Bulk, baseWait)
	})
}

func TestUnsentCallIsNoSuccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(c *Config[int]) {
			c.Check = func(context.Context, int, time.Duration) bool { time.Sleep(2 * time.Second); return true }
		})
		f.wait(Bulk)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		f.Do(ctx, Poll, lasting(0))
		time.Sleep(2 * time.Second)
		f.start(1, Bulk, time.Hour)
		f.wantWait(Bulk, baseWait) // the check's 2 s were not recorded as the server's latency
	})
}

func TestKeptConnectionIsReturnedToClosedLender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var closed atomic.Bool
		f := newFixture(t, func(c *Config[int]) {
			c.Lender = &Lender{Pool: t, Size: 4, IsClosed: func(context.Context) bool { return closed.Load() }}
		})
		f.claim(store.VerdictWon)
		time.Sleep(3 * lenderCheckInterval)
		f.wantOpen("while the lender is open", 1)
		closed.Store(true)
		time.Sleep(lenderCheckInterval)
		f.wantOpen("after the lender was closed", 0)
	})
}
