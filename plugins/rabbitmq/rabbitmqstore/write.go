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

// pendingRecord is a record that is being sent or has not been read back yet. Only reading it back
// proves that it is in the log.
type pendingRecord struct {
	entries int
	sent    time.Duration
	state   atomic.Int32
	done    chan []answer // buffered; receives one answer per entry
}

// States of a pendingRecord.
const (
	pendingQueued    int32 = iota // nothing was sent
	pendingSent                   // the record may be in the log
	pendingAbandoned              // the record will never be sent
)

var errCancelled = errors.New("the log was deleted or its leader is unavailable")

// send writes entries as one record and waits until the record has been read back and evaluated.
// With no entries it writes a mark.
func (l *link) send(ctx context.Context, s *session, entries []entry) ([]answer, error) {
	if why := s.blocked.Load(); why != nil {
		return nil, withClass(store.ErrNotApplied, errBlocked(*why))
	}

	pending := &pendingRecord{entries: len(entries), done: make(chan []answer, 1)}
	go l.publish(s, pending, entries) // in a goroutine, so that a stalled broker cannot block the caller

	var why error
	select {
	case answers := <-pending.done:
		return answers, nil
	case <-s.life.Done():
		why = context.Cause(s.life)
	case <-ctx.Done():
		why = context.Cause(ctx)
		if reason := s.blocked.Load(); reason != nil {
			why = errBlocked(*reason)
		} else if why == errTimeout {
			s.fail(errTimeout) // reconnect, because the broker is unresponsive
		}
	}

	if pending.state.CompareAndSwap(pendingQueued, pendingAbandoned) {
		return nil, withClass(store.ErrNotApplied, why)
	}
	select {
	case answers := <-pending.done: // the answer arrived just in time
		return answers, nil
	default:
		go l.failIfUnanswered(s, pending)
		return nil, withClass(store.ErrUnknown, why)
	}
}

// failIfUnanswered ends the session unless a record whose caller has stopped waiting is read back within
// callTimeout. Otherwise callers with shorter deadlines would keep the link on an unresponsive node.
func (l *link) failIfUnanswered(s *session, pending *pendingRecord) {
	select {
	case <-pending.done:
	case <-s.life.Done():
	case <-time.After(l.set.callTimeout):
		if s.blocked.Load() == nil {
			s.fail(errTimeout)
		}
	}
}

// publish sends a record unless its caller has abandoned it.
func (l *link) publish(s *session, pending *pendingRecord, entries []entry) {
	s.sending.Lock()
	defer s.sending.Unlock()
	if !pending.state.CompareAndSwap(pendingQueued, pendingSent) {
		return
	}

	s.seq++
	r := record{
		Format: storeFormat, Writer: s.writer, Seq: s.seq,
		SentAt: time.Now().UnixMilli(), SlotTTL: l.set.slotTTL.Milliseconds(), Entries: entries,
	}

	s.mu.Lock()
	pending.sent = l.now()
	s.pending[r.Seq] = pending
	s.mu.Unlock()

	message := amqp.Publishing{DeliveryMode: amqp.Persistent, ContentType: "application/json", Body: r.encode()}
	const defaultExchange = "" // routes a message to the queue that its key names
	if err := s.out.Publish(defaultExchange, l.name, false /* mandatory */, false /* immediate */, message); err != nil {
		s.fail(fmt.Errorf("publish: %w", err))
	}
}
