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
	f := &pendingRecord{entries: len(entries), done: make(chan []answer, 1)}
	go l.publish(s, f, entries) // in a goroutine, so that a stalled broker cannot block the caller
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
			s.fail(errTimeout) // reconnect, because the broker is unresponsive
		}
	}
	if f.state.CompareAndSwap(pendingQueued, pendingAbandoned) {
		return nil, withClass(store.ErrNotApplied, why)
	}
	select {
	case answers := <-f.done: // the answer arrived just in time
		return answers, nil
	default:
		go l.failIfUnanswered(s, f)
		return nil, withClass(store.ErrUnknown, why)
	}
}

// failIfUnanswered ends the session unless f, whose caller has stopped waiting, is read back within
// callTimeout. Otherwise callers with shorter deadlines would keep the link on an unresponsive node.
func (l *link) failIfUnanswered(s *session, f *pendingRecord) {
	select {
	case <-f.done:
	case <-s.life.Done():
	case <-time.After(l.set.callTimeout):
		if s.blocked.Load() == nil {
			s.fail(errTimeout)
		}
	}
}

// publish sends a record unless its caller has abandoned it.
func (l *link) publish(s *session, f *pendingRecord, entries []entry) {
	s.sending.Lock()
	defer s.sending.Unlock()
	if !f.state.CompareAndSwap(pendingQueued, pendingSent) {
		return
	}
	s.seq++
	r := record{
		Format: Format, Writer: s.writer, Seq: s.seq,
		SentAt: time.Now().UnixMilli(), SlotTTL: l.set.slotTTL.Milliseconds(), Entries: entries,
	}
	s.mu.Lock()
	f.sent = l.now()
	s.pending[r.Seq] = f
	s.mu.Unlock()
	err := s.out.Publish("", l.name, false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, ContentType: "application/json", Body: r.encode()})
	if err != nil {
		s.fail(fmt.Errorf("publish: %w", err))
	}
}
