package rabbitmqstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/emptystore"
)

// setUpTimeout bounds the connection to a node, and how long a node that is well may take
// to open the log.
func (l *link) setUpTimeout() time.Duration { return max(5*time.Second, 2*l.set.callTimeout) }

// attach begins a session with a node: it makes the log if there is none, begins to read
// where the last session ended, or else one memory ago, and waits until its own
// first mark came back, so that the book is complete up to then.
func (l *link) attach(ctx context.Context, node *target) (*session, error) {
	s, err := l.dial(ctx, node)
	if err != nil {
		return nil, err
	}
	var deliveries <-chan amqp.Delivery
	err = l.step(ctx, "open the log "+l.name+" at", node, l.patience, func(ctx context.Context) (err error) {
		defer context.AfterFunc(ctx, func() { s.socket.Close() })()
		deliveries, err = l.setUp(s)
		return err
	})
	if err != nil {
		return nil, s.end(err)
	}
	b, left := l.book, l.last
	resume := left.known
	if !resume {
		b = newBook(l.set.slotTTL, l.kept)
	}
	s.watch()
	s.wg.Go(func() {
		if err := l.read(s, b, resume, deliveries); err != nil {
			s.fail(err)
		}
		sleep(s.life, time.Second) // for the reason, which comes another way
		s.fail(amqp.ErrClosed)
	})
	if err = l.catchUp(ctx, s); err != nil {
		err = s.end(err)
	}
	// Also after a failure: a broker that takes no mark (an alarm, a permission) is tried
	// every few seconds, and must not have to deliver the whole log each time.
	l.mu.Lock()
	l.book = b
	l.mu.Unlock()
	if err == nil {
		return s, nil
	}
	// If it does not go on there, it may from the start: one that ends before is another
	// log, unless the node that answers was behind the others. One that shows no message at
	// all may be another log, too, or its leader hangs; then the mark that was sent will be
	// seen the next time.
	if errors.Is(err, errNoProgress) && s.newest >= 0 {
		if l.last == left && s.newest < left.offset {
			l.otherLog()
		}
		l.last = position{}
	}
	return nil, fmt.Errorf("read the log %s at %v: %w", l.name, node, explain(err, node, l.name))
}

// dial connects to a node.
func (l *link) dial(ctx context.Context, node *target) (s *session, err error) {
	err = l.step(ctx, "connect to", node, l.setUpTimeout(), func(ctx context.Context) (err error) {
		s, err = dial(ctx, l.set, node)
		return err
	})
	return s, err
}

// step bounds something whose only other end is that its socket is closed, and says where
// it failed, and why.
func (l *link) step(ctx context.Context, what string, node *target, most time.Duration, do func(context.Context) error) error {
	silent := fmt.Errorf("%w within %v: the node hangs, or its cluster has lost the majority of its nodes or looks for a new leader (rabbitmqctl cluster_status)", errNoAnswer, store.FormatDuration(most))
	ctx, cancel := context.WithTimeoutCause(ctx, most, silent)
	defer cancel()
	if err := do(ctx); err != nil {
		// If its time was over, what the driver says of the closed socket tells nothing.
		return fmt.Errorf("%s %v: %w", what, node, cmp.Or(context.Cause(ctx), explain(err, node, l.name)))
	}
	return nil
}

// setUp makes the log, looks at its ends and begins to read.
func (l *link) setUp(s *session) (<-chan amqp.Delivery, error) {
	if l.last.known {
		if deliveries, err := l.resume(s); deliveries != nil || err != nil {
			return deliveries, err
		}
	}
	found, err := l.declare(s)
	if err == nil && found {
		err = l.look(s)
	}
	if err != nil {
		return nil, err
	}
	if !l.writes.Load() {
		return s.consume(l.name, "first") // or no mark would tell when all was read
	}
	// An interval, not a time: it is subtracted from the broker's clock.
	return s.consume(l.name, strconv.Itoa(int(l.kept.Seconds()))+"s")
}

// resume looks at the log and begins to read where the last session ended. It does both
// at once and declares nothing, for each of that takes long while another node hangs. It
// returns nothing if the log is another one.
func (l *link) resume(s *session) (<-chan amqp.Delivery, error) {
	offset := l.last.offset
	looked := make(chan error, 1)
	go func() { looked <- l.look(s) }()
	deliveries, err := s.consume(l.name, offset)
	lookErr := <-looked
	switch {
	case replyOf(lookErr).Code == amqp.NotFound:
		l.otherLog()
	case lookErr != nil:
		return nil, lookErr
	case l.last.known || err != nil:
		return deliveries, err
	}
	s.in.Close() // if the broker has not
	return nil, nil
}

// consume begins to read the log. The offset is a message's, or an age.
func (s *session) consume(log string, offset any) (deliveries <-chan amqp.Delivery, err error) {
	if s.in, err = s.conn.Channel(); err != nil {
		return nil, err
	}
	if err := s.in.Qos(prefetch, 0, false); err != nil {
		return nil, err
	}
	return s.in.Consume(log, "", false, false, false, false, amqp.Table{"x-stream-offset": offset})
}

// declare makes the log if it is not there, and tells whether it was. One that
// was made for another time is used if it carries the memory.
func (l *link) declare(s *session) (found bool, err error) {
	err = s.onChannel(func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclarePassive(l.name, true, false, false, false, nil)
		return err
	})
	found = err == nil
	switch {
	case !found && replyOf(err).Code != amqp.NotFound:
		return false, err
	case !found && !l.set.create:
		return false, &emptystore.Error{
			Err:         fmt.Errorf("%w: look for a slip in namespace, vhost and url, or start the service that makes it", errNoLog),
			Description: describe(l.set, s.product, l.name, l.kept, nil),
		}
	}
	err = s.onChannel(func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclare(l.name, true, false, false, false, logArgs(l.kept))
		return err
	})
	age, drifted := declaredAge(err)
	if !drifted {
		if replyOf(err).Code == amqp.AccessRefused && !l.set.create {
			l.warn("this user may look, and run no jobs: " + explain(err, &l.set.nodes[0], l.name).Error())
			err = nil
		}
		return found, err
	}
	warning, err := judgeAge(age, l.set, l.name)
	if err != nil && !l.set.create {
		warning, err = emptystore.CannotStart+err.Error(), nil
	}
	if err == nil {
		l.warn(warning)
		l.kept = age
	}
	return found, err
}

// errNoLog: there is nothing to look at.
var errNoLog = errors.New("there is no such log, and create=false forbids to make one")

// onChannel does something on a channel of its own, which an error ends.
func (s *session) onChannel(do func(*amqp.Channel) error) error {
	ch, err := s.conn.Channel()
	if err != nil {
		return err
	}
	defer ch.Close()
	return do(ch)
}

// otherLog: the log that was read before, if any, is gone.
func (l *link) otherLog() {
	if l.last.known {
		l.warn("the log " + l.name + " was deleted while this plugin used it: slots that it held are forgotten, and one that is claimed again within its memory runs again; delete it only while all instances are stopped, for longer than slotTtl")
	}
	l.last = position{}
}

var errNoProgress = errors.New("the broker does not deliver the log; see its alarms, and whether the queue has a running leader")

// catchUp reads the log as it was found, then sends the session's first mark and
// waits until it is back. Nothing is written before the log is known to be of
// no newer format.
//
// A log whose last message is older than what is read of it delivers nothing:
// the broker attaches us after its end. From quiet on that is taken for what it
// is. If the broker was only slow, nothing is lost but the order in which formats
// are found out: look has seen that of the newest message, and the mark comes
// back after everything that is before it.
//
// Who only looks sends no mark, and reads from the first message to the one that was the
// newest.
func (l *link) catchUp(ctx context.Context, s *session) error {
	looks := !l.writes.Load()
	if looks && s.newest < 0 {
		return nil
	}
	most := l.patience
	began := int64(l.now())
	s.progress.Store(began)
	silence := time.After(quiet)
	seen, back := s.seen, make(chan error, 1)
	mark := func() {
		seen = nil
		go func() {
			_, err := l.send(ctx, s, nil)
			back <- err
		}()
	}
	if s.newest < 0 {
		mark()
	}
	for {
		select {
		case <-seen:
			if looks {
				return nil
			}
			mark()
		case <-silence:
			if !looks && seen != nil && s.progress.Load() == began {
				mark()
			}
		case err := <-back:
			return err
		case <-s.life.Done():
			return context.Cause(s.life)
		case <-ctx.Done():
			return fmt.Errorf("%w: rabbitmq: read the log %s: %w: a start reads what all instances claimed and finished in the last %v; lower historyTtl, or raise the host's StartTimeout",
				store.ErrNotApplied, l.name, context.Cause(ctx), store.FormatDuration(l.kept))
		case <-time.After(most / 10):
			if l.now()-time.Duration(s.progress.Load()) <= most {
				continue
			}
			if why := s.blocked.Load(); why != nil {
				return errBlocked(*why)
			}
			return errNoProgress
		}
	}
}
