package core

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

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

// mostInBatch: the first answers of a long turn need not wait for its last.
const mostInBatch = 64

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
func sendAmong[S, Q, A any](d *driver, many func(context.Context, []Q) []store.Result[A], timeout time.Duration, v *verb[S, Q, A], about S, req Q) {
	if many == nil {
		send(d, timeout, v, about, req)
		return
	}
	g := d.turn.of(timeout)
	b, _ := g.filling[v].(*batch[S, Q, A])
	if b == nil || len(b.reqs) == mostInBatch {
		room := min(d.undone, mostInBatch)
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
