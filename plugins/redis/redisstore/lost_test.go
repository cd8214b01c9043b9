package redisstore

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// A claim whose reply does not arrive within callTimeout is executed once and reported as unknown. A
// retry with the same ID wins the same attempt and token. The conformance suite cannot count
// the executions.
func TestLostAnswers(t *testing.T) {
	for _, strategy := range strategies {
		t.Run(strategy, func(t *testing.T) {
			t.Parallel()
			srv := startServer(t)
			p := newProxy(t, srv.addr())
			loseAnswers(t, srv, p, dropReplies, options{"addrs": p.Addr(), "strategy": strategy})
		})
	}
}

// Like TestLostAnswers, for a Cluster, where the driver could use its redirect limit to resend the
// claim.
func TestLostAnswersOfACluster(t *testing.T) {
	for _, way := range []struct {
		name  string
		fault proxyFault
	}{{"swallowed", dropReplies}, {"cut", closeConnection}} {
		t.Run(way.name, func(t *testing.T) {
			srv := startServer(t, "--cluster-enabled", "yes")
			p := newProxy(t, srv.addr())
			c := driver(t, srv.url())
			ctx := t.Context()

			// Make the node announce the proxy's address as its own.
			_, port := splitAddr(t, p.Addr())
			for name, value := range map[string]string{
				"cluster-announce-ip":           "127.0.0.1",
				"cluster-announce-port":         port,
				"cluster-require-full-coverage": "no",
			} {
				if err := c.ConfigSet(ctx, name, value).Err(); err != nil {
					testerr.Fatal(t, err)
				}
			}
			if err := c.ClusterAddSlotsRange(ctx, 0, 16383).Err(); err != nil {
				testerr.Fatal(t, err)
			}
			awaitCluster(t, srv)

			o := options{"addrs": p.Addr(), "cluster": true}
			loseAnswers(t, srv, p, way.fault, o)

			// Also lose the reply to a redirected call. A single node never redirects, so call
			// followRedirects directly.
			b := open(t, o.with(options{"callTimeout": "20s"}))
			q := claimNow("moved")
			replies := make([]reply, 1)
			before := executions(t, srv.url())
			p.setFault(way.fault)
			callCtx, cancel := contextIn(t, lostTimeout)
			defer cancel()

			claimCall := b.strategy.newBatchCall(b.strategy.claim, 1)
			b.strategy.addClaim(&claimCall, &q)
			err := b.pools.claims.use(ctx, func(to route) error {
				followRedirects(callCtx, to.cluster, []call{claimCall}, []int{0}, replies)
				return nil
			})
			if err != nil {
				testerr.Fatal(t, err)
			}

			if err := errs.Call("claim", replies[0].err); !errors.Is(err, store.ErrUnknown) {
				t.Errorf("a claim that was redirected and whose answer was lost: %v; want ErrUnknown", err)
			}
			awaitExecutions(t, srv.url(), before, 1)
			p.setFault(noFault)
			mustClaim(t, b, q, store.VerdictWon)
		})
	}
}

// lostTimeout is how long a call waits for a dropped reply. The server must execute the call within
// this time.
const lostTimeout = 600 * time.Millisecond

// loseAnswers checks a claim, a batch of claims and a finish whose replies the proxy loses. The server
// must execute each once, the caller must get ErrUnknown, and a retry must return the real outcome.
func loseAnswers(t *testing.T, srv *proc, p *proxy, fault proxyFault, o options) {
	retrier := open(t, o.with(options{"callTimeout": "20s"}))
	lossy := retrier          // the backend whose replies are lost
	if fault == dropReplies { // only a timeout ends such a call
		lossy = open(t, o.with(options{"callTimeout": lostTimeout.String()}))
	}
	ctx := t.Context()

	// Load the scripts and open the connections first, so that only claims are counted.
	warm := claimNow("warm")
	mustFinish(t, retrier, finishOf(warm, mustClaim(t, retrier, warm, store.VerdictWon), store.OutcomeSuccess), true)
	await.Until(t, "the connections are up", func() bool {
		_, claimErr := lossy.Claim(ctx, warm)
		_, finishErr := lossy.Finish(ctx, finishOf(warm, store.ClaimAnswer{Token: 1}, store.OutcomeSuccess))
		return claimErr == nil && finishErr == nil
	})

	// Retries of a single claim win the attempt that was granted.
	q := claimNow("alone")
	before := executions(t, srv.url())
	p.setFault(fault)
	if a, err := lossy.Claim(ctx, q); !errors.Is(err, store.ErrUnknown) || errors.Is(err, store.ErrNotApplied) {
		t.Fatalf("a claim whose answer was lost: %+v, %v; want ErrUnknown", a, err)
	}
	awaitExecutions(t, srv.url(), before, 1)

	p.setFault(noFault)
	a := mustClaim(t, retrier, q, store.VerdictWon)
	if again := mustClaim(t, retrier, q, store.VerdictWon); a.Attempt != 1 || a.Token != again.Token {
		t.Errorf("retries: %+v, then %+v; want the same attempt 1 and token", a, again)
	}

	// The same holds for each item of a batch, which is large enough to need two script calls.
	var qs []store.ClaimRequest
	for i := range itemsPerCall + 1 {
		qs = append(qs, claimNow(fmt.Sprint("j", i)))
	}
	before = executions(t, srv.url())
	p.setFault(fault)
	for i, r := range lossy.ClaimBatch(ctx, qs) {
		if !errors.Is(r.Err, store.ErrUnknown) {
			t.Errorf("item %d of a batch whose answer was lost: %+v, %v; want ErrUnknown", i, r.Answer, r.Err)
		}
	}
	awaitExecutions(t, srv.url(), before, 2)

	p.setFault(noFault)
	for i, r := range retrier.ClaimBatch(ctx, qs) {
		if r.Err != nil || r.Answer.Verdict != store.VerdictWon || r.Answer.Attempt != 1 {
			t.Errorf("item %d retried: %+v, %v; want won, attempt 1", i, r.Answer, r.Err)
		}
	}

	// A finish whose reply was lost is recorded, and a retry reports it as recorded.
	f := finishOf(q, a, store.OutcomeSuccess)
	before = executions(t, srv.url())
	p.setFault(fault)
	if _, err := lossy.Finish(ctx, f); !errors.Is(err, store.ErrUnknown) {
		t.Errorf("a finish whose answer was lost: %v; want ErrUnknown", err)
	}
	awaitExecutions(t, srv.url(), before, 1)

	p.setFault(noFault)
	mustFinish(t, retrier, f, true)
}

// A call to an unreachable server returns ErrNotApplied.
func TestUnreachableServer(t *testing.T) {
	srv := startServer(t)
	b := open(t, options{"url": srv.url()})
	q := claimNow("j")
	mustClaim(t, b, q, store.VerdictWon)

	srv.kill(t)
	// The first calls may be unknown, because open connections fail only when they are used, and a
	// dying process may still accept one.
	var err error
	await.Until(t, "nothing listens", func() bool {
		_, err = b.Claim(t.Context(), q)
		if !errors.Is(err, store.ErrUnknown) && !errors.Is(err, store.ErrNotApplied) {
			t.Fatalf("claim while the server is down = %v, want ErrUnknown or ErrNotApplied", err)
		}
		return strings.Contains(err.Error(), "nothing listens")
	})

	if !errors.Is(err, store.ErrNotApplied) {
		t.Fatalf("a claim that can't be sent: %v; want ErrNotApplied", err)
	}
	wantWords(t, err.Error(), []string{srv.addr(), "nothing listens"})
	if _, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1}); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("history: %v; want ErrNotApplied", err)
	}
}

// A call to a frozen server returns at its deadline, although the server may still execute the
// claim later.
func TestDeadlines(t *testing.T) {
	srv := startServer(t)
	b := open(t, options{"url": srv.url(), "callTimeout": "10s"})
	mustClaim(t, b, claimNow("warm"), store.VerdictWon)

	q := claimNow("j")
	srv.pause(t)
	ctx, cancel := contextIn(t, 200*time.Millisecond)
	defer cancel()
	begin := time.Now()
	_, err := b.Claim(ctx, q)
	if took := time.Since(begin); !errors.Is(err, store.ErrUnknown) {
		t.Errorf("claim while the server is stopped: %v after %v; want ErrUnknown after 200ms", err, took)
	} else if took > 5*time.Second {
		inconclusive.Errorf(t, "a claim of a stopped server: %v after %v; want unknown after 200ms", err, took)
	}

	done, cancel2 := contextIn(t, 0)
	defer cancel2()
	if _, err := b.Claim(done, q); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("a claim with an expired context: %v; want ErrNotApplied", err)
	}

	srv.resume(t)
	mustClaim(t, b, q, store.VerdictWon)
}

// Heartbeats and finishes never wait behind claims. A call that times out waiting for a connection
// was not applied.
func TestHeartbeatsDoNotWaitBehindClaims(t *testing.T) {
	b := open(t, fresh(t).with(options{"poolSize": 1}))
	q := claimNow("j")
	a := mustClaim(t, b, q, store.VerdictWon)

	release := occupy(t, b.pools.claims)
	ctx, cancel := contextIn(t, 50*time.Millisecond)
	defer cancel()
	q2 := claimNow("other")
	_, err := b.Claim(ctx, q2)
	if !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("a claim without a free connection: %v; want ErrNotApplied", err)
	} else {
		wantWords(t, err.Error(), []string{"earlier calls are still using 1 connections", "overloaded server"})
	}

	h, err := b.Heartbeat(t.Context(), store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: a.Token, Lease: time.Minute})
	if err != nil || !h.Renewed {
		t.Errorf("heartbeat while a claim hangs = %+v, %v; want renewed", h, err)
	}
	mustFinish(t, b, finishOf(q, a, store.OutcomeSuccess), true)

	release()
	mustClaim(t, b, q2, store.VerdictWon)
}
