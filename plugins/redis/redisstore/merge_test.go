package redisstore

import (
	"bytes"
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// slowBackend is a backend with one connection, on which a test decides when each pipeline is sent.
type slowBackend struct {
	*redisBackend
	isGated  atomic.Bool
	arrivals chan chan struct{} // has an element for each pipeline; closing it forwards the pipeline
}

func openSlowBackend(t *testing.T, server *proc, o options) *slowBackend {
	s := &slowBackend{arrivals: make(chan chan struct{}, 100)}
	gate := testproxy.Start(t, server.addr(), func() (requests, responses testproxy.Filter) {
		return func(data []byte) ([]byte, bool) {
			if s.isGated.Load() && bytes.Contains(data, []byte("eval")) {
				forward := make(chan struct{})
				s.arrivals <- forward
				select {
				case <-forward:
				case <-t.Context().Done():
				}
			}
			return data, false
		}, nil
	})
	link := backendtest.NewLink(t, gate.Addr())
	link.LimitToOneConnection("-ERR max number of clients reached\r\n")

	s.redisBackend = open(t, o.with(options{"url": "redis://" + link.Addr(), "callTimeout": "1m"}))
	return s
}

// nextPipeline waits for a pipeline, and returns the channel that forwards it.
func (s *slowBackend) nextPipeline(t *testing.T) (forward chan struct{}) {
	t.Helper()
	await.Until(t, "a pipeline arrives", func() bool { return len(s.arrivals) > 0 })
	return <-s.arrivals
}

// queueBehindSlowCall starts the calls while a slow round trip occupies the connection. It returns when
// the next pipeline has arrived, which is the last one that is held back.
func (s *slowBackend) queueBehindSlowCall(t *testing.T, running *sync.WaitGroup, calls ...func()) (forward chan struct{}) {
	t.Helper()
	s.isGated.Store(true)
	running.Go(func() { _ = getError(s.redisBackend, "slow") })
	forward = s.nextPipeline(t)

	for _, call := range calls {
		running.Go(call)
	}
	await.Until(t, "all calls wait", func() bool { return s.countWaiting() == len(calls) })
	time.Sleep(slowRoundTrip)
	close(forward)

	forward = s.nextPipeline(t)
	s.isGated.Store(false)
	return forward
}

func (s *slowBackend) countWaiting() int {
	m := s.pools.claims.merger
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.waiting)
}

func TestSlowServerGetsWaitingCallsInOnePipeline(t *testing.T) {
	t.Parallel()
	primary, _ := startReplicated(t)
	b := openSlowBackend(t, primary, options{"waitReplicas": 1, "waitTimeout": "20s"})

	// These calls also cache the scripts.
	runOnce(t, b.redisBackend, "finished")
	renew := holdRun(t, b.redisBackend, claimNow("held"))
	if err := cmp.Or(renew(), getError(b.redisBackend, "k")); err != nil {
		t.Fatal(err)
	}
	waitsBefore := countWaits(t, primary)

	claim := func(job string, want store.Verdict) func() {
		return func() {
			if a, err := b.Claim(bg, claimNow(job)); err != nil || a.Verdict != want {
				t.Errorf("claim of %s = %v, %v; want %v", job, a.Verdict, err, want)
			}
		}
	}
	heartbeat := func() {
		if err := renew(); err != nil {
			t.Errorf("heartbeat: %v", err)
		}
	}

	var running sync.WaitGroup
	forward := b.queueBehindSlowCall(t, &running, claim("a", store.VerdictWon), claim("b", store.VerdictWon), heartbeat)
	if n := b.countWaiting(); n != 0 {
		t.Errorf("%d calls are not in the pipeline, want 0", n)
	}
	close(forward)
	running.Wait()

	if n := countWaits(t, primary) - waitsBefore; n != 1 {
		t.Errorf("the server ran WAIT %d times, want once", n)
	}
	if n := b.waiter.claims.batches.Load(); n != 0 {
		t.Errorf("%d batches were reported as not replicated, want 0", n)
	}
}

// The claim is in the pipeline of the heartbeat, which has the higher priority.
func TestAbandonedMergedClaimIsUnknown(t *testing.T) {
	t.Parallel()
	b := openSlowBackend(t, startServer(t), nil)
	renew := holdRun(t, b.redisBackend, claimNow("held"))
	if err := getError(b.redisBackend, "caches the script"); err != nil {
		t.Fatal(err)
	}

	ctx, abandon := context.WithCancel(t.Context())
	defer abandon()
	result := make(chan error, 1)
	claim := func() {
		_, err := b.Claim(ctx, claimNow("j"))
		result <- err
	}

	var running sync.WaitGroup
	defer running.Wait()
	forward := b.queueBehindSlowCall(t, &running, claim, func() { _ = renew() })
	defer close(forward)

	abandon()
	requireClass(t, <-result, store.ErrUnknown)
}

func TestNamespaceIsCheckedEarlyOnlyOnSlowServer(t *testing.T) {
	t.Parallel()
	b := open(t, fresh(t))
	checked := time.Now().Add(-maxNamespaceAge / 2)
	ensure := func(isSlow bool) (isChecked func() bool) {
		b.namespaceChecked.Store(&checked)
		b.pools.claims.merger.isSlow.Store(isSlow)
		if err := b.ensureNamespace(bg, b.pools.claims, maxNamespaceAge); err != nil {
			t.Fatal(err)
		}
		return func() bool { return b.namespaceChecked.Load().After(checked) }
	}

	if isChecked := ensure(false); b.isCheckingNamespace.Load() || isChecked() {
		t.Error("the namespace on a healthy server was checked before the check was due")
	}
	await.Until(t, "the namespace on a slow server is checked", ensure(true))
}
