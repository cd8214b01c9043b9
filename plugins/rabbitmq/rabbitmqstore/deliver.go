package rabbitmqstore

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// position is the last message that was read. Its content tells the log from
// another one that has grown in its place.
type position struct {
	known  bool
	offset int64
	digest [sha256.Size]byte
}

// prefetch is how many messages may be under way to us.
const prefetch = 1000

// What was read is acknowledged: each half of the prefetch at once, and what is left
// every ackEvery. That takes nothing out of the log; but a broker ends a channel that
// leaves a message unacknowledged for longer than its consumer_timeout (30 min).
const ackEvery = 5 * time.Second

// errOtherLog: the log does not go on where we left it.
var errOtherLog = errors.New("the log is not the one that was read before: it was deleted, shortened or restored; it is read again from the start of its memory")

// read is the reading goroutine of a session: it brings a book up to date. A
// session that resumes gets the last message once more first.
func (l *link) read(s *session, b *book, resume bool, deliveries <-chan amqp.Delivery) error {
	var last amqp.Delivery
	unacked, unseen, tick := 0, s.newest >= 0, time.Tick(ackEvery)
	for {
		enough := prefetch / 2
		select {
		case <-tick:
			enough = 1
		case d, ok := <-deliveries:
			if !ok {
				return nil
			}
			if err := l.readOne(s, b, resume, &d); err != nil {
				return err
			}
			last, unacked, resume = d, unacked+1, false
			if unseen && l.last.offset >= s.newest {
				unseen = false
				close(s.seen)
			}
		}
		if unacked >= enough {
			unacked = 0
			if err := last.Ack(true); err != nil {
				return fmt.Errorf("acknowledge: %w", err)
			}
		}
	}
}

// readOne brings one message into the book. The first of a session that resumes is
// compared with the last that was read.
func (l *link) readOne(s *session, b *book, resume bool, d *amqp.Delivery) error {
	offset, ok := d.Headers["x-stream-offset"].(int64)
	if !ok {
		return errors.New("a delivery has no offset: the log is no stream")
	}
	at := position{true, offset, sha256.Sum256(d.Body)}
	if resume {
		if at != l.last {
			l.otherLog()
			return errOtherLog
		}
	} else if err := l.apply(s, b, d.Body); err != nil {
		return err
	}
	l.last = at
	s.progress.Store(int64(l.now()))
	return nil
}

// apply brings one message into the book, and answers the calls that it
// carries, if it is our own.
func (l *link) apply(s *session, b *book, body []byte) error {
	r, err := decode(body)
	if err != nil {
		l.foreign(body)
		return nil
	}
	if r.Format > Format {
		return newerFormat(l.name, r.Format)
	}
	f := s.landed(r)
	if f != nil && f.entries != len(r.Entries) {
		return errForged
	}
	l.mu.Lock()
	answers := b.apply(l.now(), r)
	if f != nil {
		b.cameBack(f.sent)
	}
	l.mu.Unlock()
	if f != nil {
		f.done <- answers
	}
	return nil
}

// errForged: somebody writes to the log as if he were us, so that nothing can be
// said of what we sent ourselves.
var errForged = errors.New("a record came back with another number of entries than it was sent with: another program writes to the log under this plugin's name; give no other the permission to write to it")

// landed takes our own record out of those under way; nil for all others.
func (s *session) landed(r *record) *flight {
	if r.Writer != s.writer {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.flights[r.Seq]
	delete(s.flights, r.Seq)
	return f
}

// foreign says once that somebody else writes to the log.
func (l *link) foreign(body []byte) {
	l.foreignOnce.Do(func() {
		l.log.Warn("the log holds messages of somebody else, which are left out; give no other program the permission to write to it", "queue", l.name, "message", fmt.Sprintf("%.100q", body))
	})
}
