package connpool

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// The timeouts of the SQL backends.
const (
	sqlTimeout     = 10 * time.Second
	sqlPingTimeout = 2 * time.Second
	sqlPingAfter   = time.Second
)

// pingingFixture is a fixture whose backend pings.
type pingingFixture struct {
	*fixture
	pingTime atomic.Int64 // as a time.Duration
	pings    atomic.Int32
	dead     atomic.Int32 // this many of the first connections never respond again
}

// newPingingFixture returns a pool that has seen a healthy server with the given round trip time.
func newPingingFixture(t *testing.T, roundTrip time.Duration, change func(*Config[int])) *pingingFixture {
	f := &pingingFixture{}
	f.fixture = newFixture(t, func(cfg *Config[int]) {
		cfg.Timeout = sqlTimeout
		cfg.CheckTimeout = sqlPingTimeout
		cfg.PingAfter = sqlPingAfter
		cfg.Check = func(ctx context.Context, conn int, idle time.Duration) bool {
			if idle < sqlPingAfter {
				return true
			}
			f.pings.Add(1)
			return f.respondAfter(time.Duration(f.pingTime.Load()))(ctx, conn) == nil
		}
		if change != nil {
			change(cfg)
		}
	})

	f.pingTime.Store(int64(roundTrip))
	f.poll(roundTrip)
	return f
}

// respondAfter is like lasting, but the call hangs on a dead connection.
func (f *pingingFixture) respondAfter(d time.Duration) func(context.Context, int) error {
	return func(ctx context.Context, conn int) error {
		if conn <= int(f.dead.Load()) {
			return lasting(time.Hour)(ctx, conn)
		}
		return lasting(d)(ctx, conn)
	}
}

// slowDown makes pings take pingTime, and runs a poll that takes as long after an idle time.
func (f *pingingFixture) slowDown(pingTime time.Duration) {
	f.pingTime.Store(int64(pingTime))
	time.Sleep(sqlPingAfter)
	f.poll(pingTime)
}

// sentAfter sends a claim that takes d, and then a call of the given priority. It returns how long that call
// waited for a connection, once both have ended.
func (f *pingingFixture) sentAfter(d time.Duration, priority Priority) (waited time.Duration) {
	f.t.Helper()
	isSent := make(chan struct{})
	go f.Do(f.t.Context(), Bulk, func(ctx context.Context, conn int) error {
		close(isSent)
		return lasting(d)(ctx, conn)
	})
	<-isSent

	start := time.Now()
	pings := f.pings.Load()
	waited = f.wait(priority)
	if f.pings.Load() > pings {
		waited -= time.Duration(f.pingTime.Load())
	}

	synctest.Sleep(d - time.Since(start))
	return waited
}

func TestCallWaitsInProportionToPingDelay(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		roundTrip, ping, ahead time.Duration
		priority               Priority
		want                   time.Duration
	}{
		"healthy server":                  {ms, 20 * ms, 3 * time.Second, Bulk, baseWait},
		"distant server":                  {300 * ms, 300 * ms, 3 * time.Second, Bulk, baseWait},
		"distant server without CPU":      {300 * ms, 500 * ms, 3 * time.Second, Bulk, 3 * time.Second},
		"call that ends in its turn":      {ms, 201 * ms, 3 * time.Second, Poll, 3 * time.Second},
		"call that outlasts its turn":     {ms, 201 * ms, 9 * time.Second, Poll, 4*time.Second + baseWait},
		"claim behind a long turn":        {ms, time.Second, 8 * time.Second, Bulk, 8 * time.Second},
		"heartbeat behind a long turn":    {ms, time.Second, 9 * time.Second, Heartbeat, sqlTimeout/2 + baseWait},
		"finish behind a long turn":       {ms, time.Second, 9 * time.Second, Finish, sqlTimeout/2 + baseWait},
		"heartbeat behind a shorter turn": {ms, time.Second, 3 * time.Second, Heartbeat, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newPingingFixture(t, c.roundTrip, nil)
				f.slowDown(c.ping)

				waited := f.sentAfter(c.ahead, c.priority)
				if waited != c.want {
					t.Errorf("the call waited %v, want %v", waited, c.want)
				}
			})
		})
	}
}

func TestSlowCallsWithQuickPingsRunConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newPingingFixture(t, time.Millisecond, nil)
		f.poll(3 * time.Second)

		f.start(3, Bulk, 5*time.Second)
		time.Sleep(growthWait + time.Second)
		f.wantOpen("on a server with a slow disk", 3)
	})
}

func TestBackendWithoutPingsTakesNoTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(cfg *Config[int]) {
			open := cfg.Open
			cfg.Open = func(ctx context.Context) (int, error) {
				time.Sleep(slowOpen)
				return open(ctx)
			}
		})
		f.poll(3 * time.Second)

		f.start(1, Bulk, 9*time.Second)
		f.wantWait(Poll, baseWait+slowOpen)
	})
}

func TestBusyPoolNoticesStartAndEndOfCPUShortage(t *testing.T) {
	lender := &Lender[int]{Pool: new(int), Stats: func() (idle, inUse int) { return 0, 0 }}
	for name, lender := range map[string]*Lender[int]{"own": nil, "borrowed": lender} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newPingingFixture(t, time.Millisecond, func(cfg *Config[int]) { cfg.Lender = lender })
				for range 100 {
					f.poll(100 * time.Millisecond)
				}
				if n := f.pings.Load(); n > 0 {
					t.Errorf("a healthy server got %d pings between calls, want none", n)
				}

				const ahead = 3 * time.Second
				f.pingTime.Store(int64(300 * time.Millisecond))
				f.poll(ahead)
				f.poll(ahead)
				if waited := f.sentAfter(ahead, Poll); waited != ahead {
					t.Errorf("without CPU, a call waited %v, want %v", waited, ahead)
				}

				f.pingTime.Store(int64(time.Millisecond))
				f.poll(pingInterval)
				f.poll(time.Second)
				if waited := f.sentAfter(ahead, Poll); waited > 2*baseWait {
					t.Errorf("with quick pings, a call waited %v, want at most %v", waited, 2*baseWait)
				}
			})
		})
	}
}

func TestTurnsEndAfterFailoverToDistantServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newPingingFixture(t, time.Millisecond, nil)
		for start := time.Now(); time.Since(start) < roundTripLifetime+time.Minute; {
			f.slowDown(300 * time.Millisecond)
		}

		if waited := f.sentAfter(3*time.Second, Poll); waited != baseWait {
			t.Errorf("the call waited %v, want %v", waited, baseWait)
		}
	})
}

func TestTurnsExtendNoTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newPingingFixture(t, time.Millisecond, nil)
		f.slowDown(slowResponse - time.Millisecond)
		f.start(1, Finish, 3*time.Second) // a slow commit is no overload either
		time.Sleep(3 * time.Second)

		f.start(1, Bulk, time.Hour)
		time.Sleep(sqlTimeout)
		f.wantOpen("after the timeout of a call on a dead connection", 0)
	})
}

// holder renews a lease as a scheduler does, with one heartbeat in flight.
type holder struct {
	*pingingFixture
	lease time.Duration
}

// call sends a call with the timeout that the lease implies, and reports whether it succeeded.
func (h holder) call(priority Priority) bool {
	ctx, cancel := context.WithTimeout(h.t.Context(), h.lease/3)
	defer cancel()
	return h.Do(ctx, priority, h.respondAfter(time.Millisecond)) == nil
}

// renew sends heartbeats until one succeeds. Each is sent one interval after the last, or when that has failed.
func (h holder) renew() {
	for start, renewed := time.Now(), false; !renewed && time.Since(start) < time.Minute; {
		next := time.Now().Add(h.lease / 6)
		renewed = h.call(Heartbeat)
		h.TrackHeartbeats([]store.HeartbeatRequest{{Lease: h.lease}}, nil)
		if !renewed {
			time.Sleep(time.Until(next))
		}
	}
}

func TestLeaseSurvivesSilenceAfterOverload(t *testing.T) {
	for _, lease := range []time.Duration{3 * time.Second, 12 * time.Second, 30 * time.Second} {
		for _, stuck := range []Priority{Finish, Poll, Bulk} {
			for _, conns := range []int{1, 2} {
				t.Run(fmt.Sprintf("lease %v, priority %d stuck, %d connections", lease, stuck, conns), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						h := holder{newPingingFixture(t, time.Millisecond, nil), lease}
						h.start(conns, Bulk, 100*time.Millisecond)
						time.Sleep(time.Second)
						h.renew()
						h.slowDown(600 * time.Millisecond)
						h.renew()
						renewedAt := time.Now()

						h.dead.Store(h.opened.Load())
						time.Sleep(lease/6 - time.Millisecond)
						go h.call(stuck)
						time.Sleep(time.Millisecond)
						h.renew()

						if gap := time.Since(renewedAt); gap >= lease {
							t.Errorf("the lease was renewed after %v", gap)
						}
					})
				})
			}
		}
	}
}

func TestShortLeaseReplacesSilentConnectionsOfFullPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lease = 12 * time.Second
		h := holder{newPingingFixture(t, time.Millisecond, nil), lease}
		h.room.Store(1)
		h.renew()
		h.slowDown(600 * time.Millisecond)
		h.renew()
		renewedAt := time.Now()

		h.dead.Store(1)
		time.Sleep(lease / 6)
		go h.call(Poll)
		synctest.Wait()
		h.renew()

		if gap := time.Since(renewedAt); gap >= lease {
			t.Errorf("the lease was renewed after %v", gap)
		}
	})
}

func TestHolderOfShortLeaseTakesNoTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := holder{newPingingFixture(t, time.Millisecond, nil), 12 * time.Second}
		h.renew()
		h.slowDown(300 * time.Millisecond)

		if waited := h.sentAfter(3*time.Second, Heartbeat); waited != baseWait {
			t.Errorf("the heartbeat waited %v, want %v", waited, baseWait)
		}
	})
}
