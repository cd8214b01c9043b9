package storekit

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
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
)

// outage describes how the starts of a plugin fail after it has died.
type outage struct {
	length time.Duration
	hang   time.Duration // how long a start takes to fail
	err    error
}

// outageStore is a store that cannot be opened while isDown is set.
type outageStore struct {
	*fake
	outage outage
	isDown *atomic.Bool
}

func (b outageStore) Configure(ctx context.Context, cfg Config) error {
	if !b.isDown.Load() {
		return b.fake.Configure(ctx, cfg)
	}
	wait.ClosedWithin(b.outage.hang, ctx.Done())
	return b.outage.err
}

// killDuringOutage opens a plugin, kills it as the outage begins, and returns as the outage ends.
// It needs virtual time.
func killDuringOutage(t *testing.T, o outage) (*Client, *testlog.Buffer) {
	t.Helper()
	isDown := new(atomic.Bool)
	log := new(testlog.Buffer)
	p := inProcessPlugin(t, func(env Env) Backend {
		return outageStore{fake: newFake(env).(*fake), outage: o, isDown: isDown}
	}, nil)
	p.Logger = slog.New(slog.NewTextHandler(log, nil))
	c := open(t, p)

	isDown.Store(true)
	c.current().proc.Kill()
	synctest.Sleep(o.length)
	isDown.Store(false)
	return c, log
}

// timeClaim returns how long a claim takes to succeed.
func timeClaim(t *testing.T, c *Client) time.Duration {
	t.Helper()
	begin := time.Now()
	if _, err := c.Claim(t.Context(), claim("a")); err != nil {
		t.Fatalf("Claim: %v; want it to wait for the restart", err)
	}
	return time.Since(begin)
}

func TestPluginIsReadySoonAfterOutage(t *testing.T) {
	for name, hang := range map[string]time.Duration{"refused connections": 0, "hanging connects": 4 * time.Second} {
		t.Run(name, func(t *testing.T) {
			// End the outage in each phase of the restart cycle.
			for length := time.Minute; length < 90*time.Second; length += time.Second {
				synctest.Test(t, func(t *testing.T) {
					c, _ := killDuringOutage(t, outage{length: length, hang: hang, err: store.ErrUnavailable})
					if took := timeClaim(t, c); took > 5*time.Second {
						t.Errorf("the first call after an outage of %v took %v, want at most 5s", length, took)
					}
				})
			}
		})
	}
}

func TestOutageDoesNotDelayLaterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := killDuringOutage(t, outage{length: time.Minute, err: store.ErrUnavailable})
		timeClaim(t, c)

		c.current().proc.Kill()
		if took := timeClaim(t, c); took > defaultPolicy.minDelay {
			t.Errorf("the restart after the second exit took %v, want at most %v", took, defaultPolicy.minDelay)
		}
	})
}

func TestRestartsDuringOutageDoNotFloodLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, log := killDuringOutage(t, outage{length: 12 * time.Minute, err: store.ErrUnavailable})

		const want = 4 // for the exit, for the first start, and after 5 and 10 minutes
		if lines := strings.Count(log.String(), "plugin is down"); lines != want {
			t.Errorf("%d log lines, want %d", lines, want)
		}
	})
}

func TestRejectedRestartsBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, log := killDuringOutage(t, outage{length: 10 * time.Minute, err: errors.New("wrong password")})
		if state := c.State(); state != StateBroken {
			t.Errorf("State = %v, want %v", state, StateBroken)
		}

		const maxStarts = 50 // ten while the delay grows, and then one every 15 to 30 s
		if starts := strings.Count(log.String(), "wrong password"); starts > maxStarts {
			t.Errorf("%d starts, want at most %d", starts, maxStarts)
		}
	})
}
