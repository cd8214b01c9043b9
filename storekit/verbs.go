package storekit

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/stats"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// This file is the way of a call through the host, from top to bottom. Writes wait for their
// turn in lane.go; what goes wrong is put into words in errors.go.

// Claim implements [store.Store].
func (c *Client) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	return only(c.claim(ctx, []store.ClaimRequest{req}))
}

// Heartbeat implements [store.Store].
func (c *Client) Heartbeat(ctx context.Context, req store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return only(c.heartbeat(ctx, []store.HeartbeatRequest{req}))
}

// Finish implements [store.Store].
func (c *Client) Finish(ctx context.Context, req store.FinishRequest) (store.FinishAnswer, error) {
	return only(c.finish(ctx, []store.FinishRequest{req}))
}

// Pause implements [store.Pauser]. A plugin that can't, or is of a version that does not
// know the call, answers [store.ErrUnsupported].
func (c *Client) Pause(ctx context.Context, req store.PauseRequest) (store.PauseAnswer, error) {
	resp, err := rpcPause.alone(ctx, c, req.Validate(), &pb.PauseRequest{Pauses: []*pb.Pause{wire.Pause(&req)}})
	return only(answers(c, "pause", 1, resp.GetResults(), err, (*pb.PauseResult).GetAnswer, wire.ToPauseAnswer))
}

// Batches implements [store.Batcher].
func (c *Client) Batches() store.Batches {
	return store.Batches{Of: c, Claim: c.claim, Heartbeat: c.heartbeat, Finish: c.finish}
}

func (c *Client) claim(ctx context.Context, reqs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	results := through(ctx, c, c.claims, "claim", reqs, (*store.ClaimRequest).Validate)
	// A claim-only backend knows no leases, and may grant slots in any order. Until
	// the plugin was described, nobody knows which it is.
	if !c.leases.Load() {
		return results
	}
	for i := range results {
		if err := c.grants.check(reqs[i], results[i].Answer); err != nil {
			results[i] = store.Result[store.ClaimAnswer]{Err: c.broken("claim", err)}
		}
	}
	return results
}

func (c *Client) heartbeat(ctx context.Context, reqs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer] {
	return through(ctx, c, c.heartbeats, "heartbeat", reqs, (*store.HeartbeatRequest).Validate)
}

func (c *Client) finish(ctx context.Context, reqs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	return through(ctx, c, c.finishes, "finish", reqs, (*store.FinishRequest).Validate)
}

// through sends requests through their lane, and returns as many results.
func through[R, A any](ctx context.Context, c *Client, l *lane[R, A], verb string, reqs []R, validate func(*R) error) (results []store.Result[A]) {
	var invalid error
	for i := 0; i < len(reqs) && invalid == nil; i++ {
		invalid = validate(&reqs[i])
	}
	switch n := len(reqs); {
	case n == 0:
		return nil
	case n > laneBatch, n > 1 && invalid != nil: // a bad one must not fail its neighbours
		ctx, cancel := c.bound(ctx) // one time for all parts
		defer cancel()
		return append(through(ctx, c, l, verb, reqs[:n/2], validate), through(ctx, c, l, verb, reqs[n/2:], validate)...)
	}
	err := c.ask(ctx, verb, invalid, func(ctx context.Context) error {
		var left *leftError
		if results, left = l.ask(ctx, reqs); left != nil {
			return c.fail(verb, left.class, left.why)
		}
		if errors.Is(results[0].Err, errGone) { // so it is for all of the call
			return results[0].Err
		}
		return nil
	})
	if err != nil {
		return allFailed[A](len(reqs), err)
	}
	return results
}

// ask makes a call on a plugin that runs, and makes it again as long as that does no harm
// and the plugin died. invalid is what is wrong with the request.
func (c *Client) ask(ctx context.Context, verb string, invalid error, try func(context.Context) error) error {
	if invalid != nil {
		return c.about(verb, invalid)
	}
	if err := c.enter(ctx); err != nil {
		return c.fail(verb, store.ErrNotApplied, err)
	}
	defer c.calls.Done()
	ctx, cancel := c.bound(ctx)
	defer cancel()
	for {
		if err := c.up(ctx); err != nil {
			return c.fail(verb, store.ErrNotApplied, err)
		}
		if err := try(ctx); !errors.Is(err, errGone) || ctx.Err() != nil {
			return err
		}
	}
}

// enter counts a call in, unless it is too late for it.
func (c *Client) enter(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing.Err() != nil {
		return errClosed
	}
	c.calls.Add(1)
	return nil
}

// bound gives a call its deadline.
func (c *Client) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) <= c.spec.CallTimeout {
		return ctx, func() {} // many calls of core share one context: a child each would want the lock of that
	}
	return context.WithTimeoutCause(ctx, c.spec.CallTimeout, &timeoutError{c.spec.CallTimeout})
}

// up waits until the plugin runs. The error says why it does not.
func (c *Client) up(ctx context.Context) error {
	for {
		c.mu.Lock()
		state, changed, g, why, failures := c.state, c.changed, c.gen, c.lastErr, c.breaker.failures
		c.mu.Unlock()
		switch {
		case c.closing.Err() != nil:
			return errClosed
		case g == nil && why != nil:
			return wire.Saying("the store could not be opened yet, and is tried again: "+why.Error(), store.ErrAway)
		case state == StateReady && !g.ended(): // else the change is under way
			return nil
		case state == StateBroken:
			return fmt.Errorf("%w, %d times in a row; it is tried again: %v", ErrCrashLoop, failures, why)
		}
		select {
		case <-changed:
		case <-c.closing.Done():
		case <-ctx.Done():
			if why == nil {
				return fmt.Errorf("%w; the plugin is being started", context.Cause(ctx))
			}
			return fmt.Errorf("%w; the plugin is down: %v", context.Cause(ctx), why) // its class is not the call's
		}
	}
}

// ended reports whether the process has ended.
func (g *generation) ended() bool {
	select {
	case <-g.proc.done:
		return true
	default:
		return false
	}
}

func (c *Client) sendClaims(ctx context.Context, reqs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	resp, err := rpcClaim.exchange(ctx, c, &pb.ClaimRequest{Claims: wire.Each(reqs, wire.Claim)})
	return answers(c, "claim", len(reqs), resp.GetResults(), err, (*pb.ClaimResult).GetAnswer, wire.ToClaimAnswer)
}

func (c *Client) sendHeartbeats(ctx context.Context, reqs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer] {
	resp, err := rpcHeartbeat.exchange(ctx, c, &pb.HeartbeatRequest{Heartbeats: wire.Each(reqs, wire.Heartbeat)})
	return answers(c, "heartbeat", len(reqs), resp.GetResults(), err, (*pb.HeartbeatResult).GetAnswer, wire.ToHeartbeatAnswer)
}

func (c *Client) sendFinishes(ctx context.Context, reqs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	resp, err := rpcFinish.exchange(ctx, c, &pb.FinishRequest{Finishes: wire.Each(reqs, wire.Finish)})
	return answers(c, "finish", len(reqs), resp.GetResults(), err, (*pb.FinishResult).GetAnswer, wire.ToFinishAnswer)
}

// alone makes a call that has no lane.
func (r rpc[Q, A]) alone(ctx context.Context, c *Client, invalid error, req *Q) (resp *A, err error) {
	err = c.ask(ctx, r.verb, invalid, func(ctx context.Context) (err error) {
		resp, err = r.exchange(ctx, c, req)
		return err
	})
	return resp, err
}

// exchange makes one call. Its error is classed; errGone is among its causes if
// the call should be made again: it was surely not sent, or it changes nothing.
func (r rpc[Q, A]) exchange(ctx context.Context, c *Client, req *Q) (*A, error) {
	g := c.current()
	if g.ended() {
		return nil, c.fail(r.verb, store.ErrNotApplied, errGone)
	}
	slow := time.AfterFunc(c.slowAfter, func() { c.probe(g) })
	resp, sent, err := r.call(ctx, g, req)
	slow.Stop()
	if err != nil {
		return nil, c.unanswered(ctx, g, r.verb, r.changes, sent, err)
	}
	return resp, nil
}

// current is the plugin that runs, or ran last.
func (c *Client) current() *generation {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.gen
}

// call brings a request to the plugin, wherever that runs. It ends with its context, whatever
// the backend does. What was not sent the plugin surely did not see; of the rest nobody knows.
func (r rpc[Q, A]) call(ctx context.Context, g *generation, req *Q) (resp *A, sent bool, err error) {
	if g.server == nil {
		resp, sent := new(A), new(atomic.Bool)
		err := g.conn.Invoke(context.WithValue(ctx, sentWatcher{}, sent), r.method, req, resp)
		return resp, sent.Load(), err
	}
	if ctx.Err() != nil {
		return nil, false, ctx.Err()
	}
	resp, err = within(ctx, func() (*A, error) { return r.serve(g.server, ctx, req) })
	return resp, true, err
}

// sentWatcher sets the flag that a call's context has under this key, when the request is
// handed to the transport.
type sentWatcher struct{}

func (w sentWatcher) HandleRPC(ctx context.Context, s stats.RPCStats) {
	if _, out := s.(*stats.OutPayload); out {
		if sent, watched := ctx.Value(w).(*atomic.Bool); watched {
			sent.Store(true)
		}
	}
}

func (sentWatcher) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (sentWatcher) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (sentWatcher) HandleConn(context.Context, stats.ConnStats)                       {}

// result is what a plugin says to one request: an error, or an answer.
type result interface{ GetError() *pb.Error }

// answers reads the results of a call with n requests, which ended with err.
func answers[R result, P, A any](c *Client, verb string, n int, got []R, err error, pick func(R) *P, decode func(*P) (A, error)) []store.Result[A] {
	if err == nil && len(got) != n {
		err = c.broken(verb, fmt.Errorf("it returned %d results for %d requests", len(got), n))
	}
	if err != nil {
		return allFailed[A](n, err)
	}
	results := make([]store.Result[A], n)
	for i, r := range got {
		switch {
		case r.GetError() != nil:
			results[i].Err = c.about(verb, wire.ToError(r.GetError(), c.current().log.scrub))
		case pick(r) == nil:
			results[i].Err = c.broken(verb, fmt.Errorf("it answered a %s with neither an answer nor an error", verb))
		default:
			if results[i].Answer, err = decode(pick(r)); err != nil {
				results[i].Err = c.broken(verb, err)
			}
		}
	}
	return results
}

func only[A any](results []store.Result[A]) (A, error) { return results[0].Answer, results[0].Err }

// grants remembers the greatest token that was granted of each job, and finds
// grants that contradict it. Answers come in any order, so it relies on no order
// of theirs: within a job a later attempt of a run, and a run of a later slot, is
// granted later (rules 4 and 8 of a claim), with a greater token.
//
// It knows what this host was told only; what others were granted, the conformance
// suite judges.
type grants struct {
	mu   sync.Mutex
	last map[string]grant // by job
}

type grant struct {
	slot    int64
	attempt int
	token   store.Token
}

// maxGrants bounds the jobs that are remembered; the grants of further ones are
// not judged.
const maxGrants = 100_000

// check returns what a grant breaks, or nil.
func (g *grants) check(req store.ClaimRequest, a store.ClaimAnswer) error {
	if a.Verdict != store.VerdictWon || a.Token == 0 { // 0: the backend can't fence
		return nil
	}
	// A token is at least the store's clock at its grant. So this one was granted
	// just now, and a lease is 1 ms at least. An old grant that is told again may well
	// have none left.
	if a.Left == 0 && a.Now > 0 && int64(a.Token) == a.Now {
		return fmt.Errorf("it granted attempt %d of slot %d just now, with lease left 0 of the %v asked for", a.Attempt, req.Slot, req.Lease)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	last, known := g.last[req.Job]
	now := grant{req.Slot, a.Attempt, a.Token}
	switch later := now.slot > last.slot || now.slot == last.slot && now.attempt > last.attempt; {
	case !known:
		if len(g.last) >= maxGrants {
			return nil
		}
		if g.last == nil {
			g.last = map[string]grant{}
		}
	case later && now.token <= last.token, now.slot == last.slot && now.attempt == last.attempt && now.token < last.token:
		return fmt.Errorf("its tokens go back: %d for attempt %d of slot %d, after %d for attempt %d of slot %d", now.token, now.attempt, now.slot, last.token, last.attempt, last.slot)
	case !later:
		// An older grant, told again; or, with a greater token, a grant below one that was
		// made while the store's clock was ahead. What comes after that must still be greater.
		return nil
	}
	g.last[req.Job] = now
	return nil
}
