package core

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// verb is one of the store's, with the machine's input that takes its answer. S is what
// the question is about.
type verb[S, Q, A any] struct {
	ask  func(store.Store, context.Context, Q) (A, error)
	tell func(*machine, instant, S, A, error)
}

var (
	claims     = verb[*claim, store.ClaimRequest, store.ClaimAnswer]{store.Store.Claim, (*machine).claimAnswered}
	heartbeats = verb[*attempt, store.HeartbeatRequest, store.HeartbeatAnswer]{store.Store.Heartbeat, (*machine).beatAnswered}
	finishes   = verb[*attempt, store.FinishRequest, store.FinishAnswer]{store.Store.Finish, (*machine).finishAnswered}
	histories  = verb[*job, store.HistoryRequest, store.HistoryAnswer]{store.Store.History, (*machine).historyAnswered}
	lookUps    = verb[*attempt, store.HistoryRequest, store.HistoryAnswer]{store.Store.History, (*machine).lookedUp}
	jobStates  = verb[*lookup, store.JobsRequest, store.JobsAnswer]{func(s store.Store, ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
		return store.Jobs(ctx, s, q)
	}, (*machine).jobsAnswered}
	recalls = verb[struct{}, store.UnfinishedRequest, store.UnfinishedAnswer]{store.Store.Unfinished, func(m *machine, now instant, _ struct{}, ans store.UnfinishedAnswer, err error) {
		m.recallAnswered(now, ans, err)
	}}
)

// call is one question to the store, and once it has its answer, the machine's input.
type call[S, Q, A any] struct {
	driver *driver
	group  *callGroup
	verb   *verb[S, Q, A]
	about  S
	req    Q

	answered atomic.Bool // then ans and err are its one answer
	ans      A
	err      error
}

// send asks the store, at the end of the turn and on another goroutine, and brings
// exactly one answer to the machine, also from a store that hangs or panics: that one is
// unknown.
func send[S, Q, A any](d *driver, timeout time.Duration, v *verb[S, Q, A], about S, req Q) {
	g := d.turn.of(timeout)
	g.add(d, &call[S, Q, A]{driver: d, group: g, verb: v, about: about, req: req})
}

func (c *call[S, Q, A]) run() {
	defer c.driver.calls.Done()
	defer c.group.release()
	answerOf(func() (A, error) { return c.verb.ask(c.driver.store, c.group.ctx, c.req) }, c.answer)
}

func (c *call[S, Q, A]) answer(ans A, err error) {
	if c.answered.CompareAndSwap(false, true) {
		c.ans, c.err = ans, err
		c.driver.inbox.put(c)
	}
}

// abandon gives up a call that outlived its deadline.
func (c *call[S, Q, A]) abandon() {
	var none A
	c.answer(none, errStoreHangs)
}

func (c *call[S, Q, A]) apply(m *machine, now instant) { c.verb.tell(m, now, c.about, c.ans, c.err) }

// asked is a call or a batch, of whichever verb.
type asked interface {
	run()
	abandon()
}

// callGroup are the calls that begin in one turn and have the same time: a thousand
// jobs that are due at once need two timers, not two thousand.
type callGroup struct {
	ctx     context.Context
	cancel  context.CancelFunc
	timeout time.Duration
	calls   []asked
	filling map[any]asked // by verb: its last batch
	hung    *time.Timer
	users   atomic.Int32 // calls that have not ended
}

func (g *callGroup) add(d *driver, a asked) {
	d.calls.Add(1)
	g.users.Add(1)
	g.calls = append(g.calls, a)
}

// begin sends the calls, and abandons those that do not end in time. Their time counts
// from here: a turn may be long.
func (g *callGroup) begin(ctx context.Context) {
	g.ctx, g.cancel = context.WithTimeout(ctx, g.timeout)
	g.hung = time.AfterFunc(g.timeout+overdue, func() {
		for _, c := range g.calls {
			c.abandon()
		}
	})
	go (&workers{calls: g.calls}).work()
}

// release is the end of a call.
func (g *callGroup) release() {
	if g.users.Add(-1) == 0 {
		g.hung.Stop()
		g.cancel()
	}
}

// callGroups are the calls of one turn, by their time: jobs with different leases are
// due in any order.
type callGroups map[time.Duration]*callGroup

// of returns the group of the calls that have so much time.
func (gs callGroups) of(timeout time.Duration) *callGroup {
	g := gs[timeout]
	if g == nil {
		g = &callGroup{timeout: timeout, filling: make(map[any]asked)}
		gs[timeout] = g
	}
	return g
}

// begin sends all calls. ctx ends them.
func (gs callGroups) begin(ctx context.Context) {
	for _, g := range gs {
		g.begin(ctx)
	}
	clear(gs)
}

// batchesOf returns those that a store has of its own.
func batchesOf(s store.Store) (own store.Batches) {
	if batcher, ok := s.(store.Batcher); ok {
		guarded(func() {
			if b := batcher.Batches(); b.Of == s {
				own = b
			}
		})
	}
	return own
}

// The requests of a batch stay together. Claims fill a plugin's call, since each call costs a
// store as much as dozens of them. Heartbeats and finishes share their fate with fewer.
const (
	claimsInBatch = 256
	othersInBatch = 64
)

// batch are questions of one verb and one group that the store takes at once; and once they
// have their answers, the machine's input.
type batch[S, Q, A any] struct {
	driver *driver
	group  *callGroup
	verb   *verb[S, Q, A]
	ask    func(context.Context, []Q) []store.Result[A]
	about  []S
	reqs   []Q

	answered atomic.Bool // then each has its result, or all have err
	results  []store.Result[A]
	err      error
}

// sendAmong is [send] for a verb that the store may have for many requests.
func sendAmong[S, Q, A any](d *driver, many func(context.Context, []Q) []store.Result[A], most int, timeout time.Duration, v *verb[S, Q, A], about S, req Q) {
	if many == nil {
		send(d, timeout, v, about, req)
		return
	}
	g := d.turn.of(timeout)
	b, _ := g.filling[v].(*batch[S, Q, A])
	if b == nil || len(b.reqs) == most {
		room := min(d.undone, most)
		b = &batch[S, Q, A]{driver: d, group: g, verb: v, ask: many, about: make([]S, 0, room), reqs: make([]Q, 0, room)}
		g.filling[v] = b
		g.add(d, b)
	}
	b.about, b.reqs = append(b.about, about), append(b.reqs, req)
}

func (b *batch[S, Q, A]) run() {
	defer b.driver.calls.Done()
	defer b.group.release()
	reqs := b.reqs
	b.reqs = nil // the group's timer keeps the batch for a while, also once it is stopped
	answerOf(func() ([]store.Result[A], error) {
		results := b.ask(b.group.ctx, reqs)
		if len(results) != len(reqs) {
			return nil, fmt.Errorf("the store gave %d results for %d requests", len(results), len(reqs))
		}
		for i, r := range results {
			if r.Err != nil {
				results[i].Err = classify(r.Err)
			}
		}
		return results, nil
	}, b.answer)
}

func (b *batch[S, Q, A]) answer(results []store.Result[A], err error) {
	if b.answered.CompareAndSwap(false, true) {
		b.results, b.err = results, err
		b.driver.inbox.put(b)
	}
}

func (b *batch[S, Q, A]) abandon() { b.answer(nil, errStoreHangs) }

func (b *batch[S, Q, A]) apply(m *machine, now instant) {
	for i, about := range b.about {
		r := store.Result[A]{Err: b.err}
		if b.err == nil {
			r = b.results[i]
		}
		b.verb.tell(m, now, about, r.Answer, r.Err)
	}
	b.about, b.results = nil, nil
}

// workers make calls of which any may block, on as many goroutines as block at once and a
// few more: a thousand slots that are due at once need no thousand goroutines if the store
// answers at once. No call waits for another that blocks, nor for one that ends its
// goroutine.
type workers struct {
	calls []asked // not changed any more
	taken atomic.Int64
	spare atomic.Bool // a goroutine was begun that has not looked for a call yet
}

// work makes calls until there are none. Before each, another goroutine is there to make the
// next one, should this one not come back.
func (w *workers) work() {
	w.spare.Store(false)
	for {
		i := int(w.taken.Add(1)) - 1
		if i >= len(w.calls) {
			return
		}
		if i+1 < len(w.calls) && w.spare.CompareAndSwap(false, true) {
			go w.work()
		}
		w.calls[i].run()
	}
}
