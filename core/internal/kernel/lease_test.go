package kernel

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/monotonic"
)

const (
	testLength   = 30 * time.Second
	testInterval = 5 * time.Second
	handlerRuns  = true
)

var errUnreachable = errors.New("unreachable")

func TestGrant(t *testing.T) {
	for _, tt := range []struct {
		name        string
		reported    time.Duration
		now         Instant
		left        time.Duration
		allowsStart bool
	}{
		{"prompt response", testLength, at(time.Second), 29 * time.Second, true},
		{"resent claim", 10 * time.Second, at(time.Second), 9 * time.Second, true},
		{"more than was requested", time.Hour, at(0), testLength, true},
		{"negative", -time.Hour, at(0), 0, false},
		{"one interval left", testLength, at(25 * time.Second), testInterval, true},
		{"less than one interval left", testLength, at(26 * time.Second), 4 * time.Second, false},
		{"host was suspended", testLength, clocks(time.Minute, time.Second), -30 * time.Second, false},
	} {
		l := Grant(at(0), tt.reported, testLength, testInterval)
		if got := l.Left(tt.now); got != tt.left {
			t.Errorf("%s: Left = %v, want %v", tt.name, got, tt.left)
		}
		if got := l.AllowsStart(tt.now); got != tt.allowsStart {
			t.Errorf("%s: AllowsStart = %v, want %v", tt.name, got, tt.allowsStart)
		}
	}
}

// TestLeaseFromGrantToLoss follows one lease. Each row is a Tick at the given second, and the heartbeat's
// response, if one arrives in that second.
func TestLeaseFromGrantToLoss(t *testing.T) {
	renew := func(l *Lease, _ Instant) { l.Renew() }
	fail := func(l *Lease, now Instant) { l.RecordFailure(now, errUnreachable) }
	reject := func(l *Lease, _ Instant) { l.Lose() }

	l := Grant(at(0), testLength, testLength, testInterval)
	for _, step := range []struct {
		second        time.Duration
		send, expired bool
		respond       func(*Lease, Instant)
		state         LeaseState
		nextTick      time.Duration
	}{
		{second: 4, state: Held, nextTick: 5 * time.Second},
		{second: 5, send: true, state: Held, nextTick: 30 * time.Second},
		{second: 7, respond: renew, state: Held, nextTick: 10 * time.Second},
		{second: 10, send: true, respond: fail, state: Held, nextTick: 11250 * time.Millisecond},
		{second: 12, send: true, state: Held, nextTick: 35 * time.Second},
		{second: 35, expired: true, state: Unconfirmed, nextTick: Never},
		{second: 36, respond: renew, state: Held, nextTick: 16875 * time.Millisecond},
		{second: 42, send: true, expired: true, respond: reject, state: Lost, nextTick: 16875 * time.Millisecond},
	} {
		now := at(step.second * time.Second)
		send, expired := l.Tick(now, handlerRuns)
		if send != step.send {
			t.Fatalf("second %d: send = %v, want %v", step.second, send, step.send)
		}
		if expired != step.expired {
			t.Fatalf("second %d: expired = %v, want %v", step.second, expired, step.expired)
		}

		if send {
			l.BeginHeartbeat(now)
		}
		if step.respond != nil {
			l.EndHeartbeat()
			step.respond(&l, now)
		}

		if l.State() != step.state {
			t.Fatalf("second %d: State = %d, want %d", step.second, l.State(), step.state)
		}
		if got := time.Duration(l.NextTick(now, handlerRuns)); got != step.nextTick {
			t.Fatalf("second %d: NextTick = %v, want %v", step.second, got, step.nextTick)
		}
	}

	if l.Renews() {
		t.Error("a lost lease is still renewed")
	}
}

func TestLeaseStaysHeldWithoutAHandler(t *testing.T) {
	l := Grant(at(0), testLength, testLength, testInterval)
	if _, expired := l.Tick(at(time.Hour), !handlerRuns); expired {
		t.Error("Tick reports an expiry, although no handler runs")
	}
}

func TestRenewRestoresTheFullLengthAndClearsTheError(t *testing.T) {
	l := Grant(at(0), testLength/3, testLength, testInterval)
	l.RecordFailure(at(0), errUnreachable)

	l.BeginHeartbeat(at(testInterval))
	l.EndHeartbeat()
	l.Renew()

	if got := l.Left(at(testInterval)); got != testLength {
		t.Errorf("Left = %v, want %v", got, testLength)
	}
	if err := l.HeartbeatErr(); err != nil {
		t.Errorf("HeartbeatErr = %v, want nil", err)
	}
}

func TestRenewDoesNotReviveALostLease(t *testing.T) {
	l := Grant(at(0), testLength, testLength, testInterval)
	l.Lose()
	l.Renew()
	if l.State() != Lost {
		t.Errorf("State = %d, want Lost", l.State())
	}
}

func TestExpiryRequestsAHeartbeatBeforeItIsDue(t *testing.T) {
	l := Grant(at(0), testLength, testLength, testInterval)
	afterSuspend := clocks(time.Minute, time.Second)
	if send, _ := l.Tick(afterSuspend, handlerRuns); !send {
		t.Error("send = false, want true")
	}
}

func TestFailureDoesNotAdvanceTheNextHeartbeat(t *testing.T) {
	l := Grant(at(0), testLength, testLength, testInterval)
	l.RecordFailure(at(0), errUnreachable)
	if got := time.Duration(l.NextTick(at(0), handlerRuns)); got != testInterval {
		t.Errorf("NextTick = %v, want %v", got, testInterval)
	}
}

func TestStopRenewing(t *testing.T) {
	l := Grant(at(0), testLength, testLength, testInterval)
	l.StopRenewing()
	if l.Renews() {
		t.Error("Renews = true, want false")
	}
}

// host has a true time, which is also the store's, and two clocks of which one can fall behind.
type host struct {
	random   *rand.Rand
	suspends bool // the monotonic clock falls behind; otherwise the wall clock does
	trueTime time.Duration
	now      Instant
}

// advance lets up to limit pass.
func (h *host) advance(limit time.Duration) {
	passed := drawDuration(h.random, limit)
	h.trueTime += passed

	lagging := drawDuration(h.random, passed+1)
	if h.suspends {
		h.now = Instant{Wall: h.now.Wall + int64(passed), Mono: h.now.Mono.Add(lagging)}
	} else {
		h.now = Instant{Wall: h.now.Wall + int64(lagging), Mono: h.now.Mono.Add(passed)}
	}
}

func TestLeaseNeverOutlastsTheStores(t *testing.T) {
	random := newRandom(t)
	for range 1000 {
		h := &host{random: random, suspends: random.IntN(2) == 0, now: Instant{Mono: monotonic.Origin}}

		sent := h.now
		h.advance(testInterval)
		left := drawDuration(random, testLength)
		storeEnd := h.trueTime + left
		l := Grant(sent, left, testLength, testInterval)

		for range 100 {
			h.advance(2 * testInterval)
			if inStore := storeEnd - h.trueTime; l.Left(h.now) > inStore {
				t.Fatalf("Left = %v, but only %v is left in the store", l.Left(h.now), inStore)
			}

			send, _ := l.Tick(h.now, handlerRuns)
			if l.State() == Held && h.trueTime >= storeEnd {
				t.Fatalf("the lease is Held %v after its end in the store", h.trueTime-storeEnd)
			}

			switch {
			case send && l.HeartbeatInFlight():
				t.Fatal("Tick requests a second heartbeat while one is in flight")
			case send:
				l.BeginHeartbeat(h.now)
			case l.EndHeartbeat():
				storeEnd = respondToHeartbeat(h, &l, storeEnd)
			}
		}
	}
}

// respondToHeartbeat loses the request, loses the response or delivers it late. It returns the new end of
// the lease in the store.
func respondToHeartbeat(h *host, l *Lease, storeEnd time.Duration) time.Duration {
	requestArrives := h.random.IntN(3) > 0
	if requestArrives {
		storeEnd = h.trueTime + l.Length()
	}

	h.advance(testInterval)
	if requestArrives && h.random.IntN(3) > 0 {
		l.Renew()
	} else {
		l.RecordFailure(h.now, errUnreachable)
	}
	return storeEnd
}
