package rabbitmqstore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
)

// flight is a record under way. That it comes back is what proves it to be in the log.
type flight struct {
	entries int
	sent    time.Duration
	state   atomic.Int32
	done    chan []answer // holds one: an answer for each entry
}

// States of a flight.
const (
	flightWaiting int32 = iota // nothing was sent
	flightSent                 // it may be in the log
	flightGivenUp              // it will not be sent
)

var errCancelled = errors.New("the log was deleted or its leader is gone")

// send writes entries as one record, and waits until it was read again and they are judged.
// Without entries it is a mark.
func (l *link) send(ctx context.Context, s *session, entries []entry) ([]answer, error) {
	if why := s.blocked.Load(); why != nil {
		return nil, classed(store.ErrNotApplied, errBlocked(*why))
	}
	f := &flight{entries: len(entries), done: make(chan []answer, 1)}
	go l.publish(s, f, entries) // a broker that takes nothing more must not hold the caller
	var why error
	select {
	case answers := <-f.done:
		return answers, nil
	case <-s.life.Done():
		why = context.Cause(s.life)
	case <-ctx.Done():
		why = context.Cause(ctx)
		if reason := s.blocked.Load(); reason != nil {
			why = errBlocked(*reason)
		} else if why == errTimeout {
			s.fail(errTimeout) // a broker that answers nothing is looked for on a new connection
		}
	}
	if f.state.CompareAndSwap(flightWaiting, flightGivenUp) {
		return nil, classed(store.ErrNotApplied, why)
	}
	select {
	case answers := <-f.done: // at the last moment
		return answers, nil
	default:
		return nil, classed(store.ErrUnknown, why)
	}
}

// publish sends a record, unless it was given up.
func (l *link) publish(s *session, f *flight, entries []entry) {
	s.sending.Lock()
	defer s.sending.Unlock()
	if !f.state.CompareAndSwap(flightWaiting, flightSent) {
		return
	}
	s.seq++
	r := record{
		Format: Format, Writer: s.writer, Seq: s.seq,
		SentAt: time.Now().UnixMilli(), SlotTTL: l.set.slotTTL.Milliseconds(), Entries: entries,
	}
	s.mu.Lock()
	f.sent = l.now()
	s.flights[r.Seq] = f
	s.mu.Unlock()
	err := s.out.Publish("", l.name, false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, ContentType: "application/json", Body: r.encode()})
	if err != nil {
		s.fail(fmt.Errorf("publish: %w", err))
	}
}
