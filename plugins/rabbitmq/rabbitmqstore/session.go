package rabbitmqstore

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/storekit/backend"
)

// session is one connection to the broker, with one channel for publishing and one for consuming. A
// failed session is never reused; the link starts a new one. The driver's automatic recovery is not
// used, because it could publish a record twice.
type session struct {
	writer  string // identifies this session's records in the log
	conn    *amqp.Connection
	socket  net.Conn
	out, in *amqp.Channel
	product string

	sending sync.Mutex // held while a record is sent
	seq     uint64     // sequence number of the last record sent

	blocked atomic.Pointer[string] // why the broker blocks publishers; nil if it does not

	mu       sync.Mutex
	pending  map[uint64]*pendingRecord // sent but not yet read back, by sequence number
	oldest   int64                     // offset of the log's first message when it was inspected; 0 if unknown
	newest   int64                     // offset near the end of the log when it was inspected; -1 if it was empty
	caughtUp chan struct{}             // closed once offset newest has been read
	progress atomic.Int64              // when the last message was read
	life     context.Context           // canceled, with the cause, when the session ends
	fail     context.CancelCauseFunc   // cancels life; the first cause wins
	wg       sync.WaitGroup
}

func newSession() *session {
	s := &session{writer: rand.Text(), pending: map[uint64]*pendingRecord{}, newest: -1, caughtUp: make(chan struct{})}
	s.life, s.fail = context.WithCancelCause(context.Background())
	return s
}

// heartbeat is the AMQP heartbeat interval. A dead connection is detected within three intervals.
// Calls have their own, shorter timeout.
const heartbeat = 5 * time.Second

// dial connects, bounded by ctx.
func dial(ctx context.Context, set settings, t *target) (s *session, err error) {
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", t.String())
	if err != nil {
		return nil, err
	}

	// The driver's handshake has no timeout, so close the socket to interrupt it.
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	defer stop()
	defer func() {
		if err != nil {
			raw.Close()
		}
	}()

	socket := net.Conn(&writeTimeoutConn{Conn: raw, timeout: set.callTimeout})
	if t.tls != nil {
		secure := tls.Client(socket, t.tls)
		err := secure.HandshakeContext(ctx)
		if backend.ConnectionClosed(err) {
			return nil, closedEarly(err)
		}
		if err != nil {
			return nil, err
		}
		socket = secure
	}

	properties := amqp.NewConnectionProperties()
	properties.SetClientConnectionName("anarchon " + set.namespace)
	recorder := newReadErrorConn(socket)
	conn, err := amqp.Open(recorder, amqp.Config{
		SASL:       []amqp.Authentication{&amqp.PlainAuth{Username: t.username, Password: t.password}},
		Vhost:      t.vhost,
		Heartbeat:  heartbeat,
		Properties: properties,
	})
	if err != nil {
		return nil, handshakeError{recorder.cause(err)}
	}

	s = newSession()
	s.conn = conn
	s.socket = raw
	s.product = fmt.Sprint(conn.Properties["product"], " ", conn.Properties["version"])
	s.out, err = conn.Channel()
	return s, err
}

// writeTimeoutConn sets a deadline for each write, so that a broker that stops reading cannot block
// calls or heartbeats forever.
type writeTimeoutConn struct {
	net.Conn
	timeout time.Duration
}

func (c *writeTimeoutConn) Write(b []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// readErrorConn records the first read error. If the broker closes the connection during the
// handshake, for example because a client certificate is missing, the driver may report only a
// failed write, while the read error has the actual cause.
type readErrorConn struct {
	net.Conn
	received  atomic.Bool // the peer has sent at least one byte
	ended     atomic.Pointer[error]
	readEnded chan struct{} // closed when ended is set
}

func newReadErrorConn(conn net.Conn) *readErrorConn {
	return &readErrorConn{Conn: conn, readEnded: make(chan struct{})}
}

func (c *readErrorConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.received.Store(true)
	}
	if err != nil && c.ended.CompareAndSwap(nil, &err) {
		close(c.readEnded)
	}
	return n, err
}

// Write delays an error during the handshake until reading has ended too, because the driver
// closes the connection on a write error, and a TLS alert may still be unread.
func (c *readErrorConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err != nil && !c.received.Load() {
		select {
		case <-c.readEnded:
		case <-time.After(time.Second):
		}
	}
	return n, err
}

// cause returns the most informative error for a failed handshake: the broker's AMQP error if there
// is one, and otherwise the read error.
func (c *readErrorConn) cause(err error) error {
	ended := c.ended.Load()
	if ended != nil && !c.received.Load() && backend.ConnectionClosed(*ended) {
		return closedEarly(*ended)
	}

	var reply *amqp.Error
	brokerReplied := errors.As(err, &reply) && reply != amqp.ErrClosed
	if ended == nil || brokerReplied {
		return err
	}
	return *ended
}

// end closes the connection, waits for the session's goroutines, and returns the first error that
// ended the session. It waits at most a second for an unresponsive broker.
func (s *session) end(why error) error {
	s.fail(why)
	_ = s.conn.CloseDeadline(time.Now().Add(time.Second)) // best effort; the socket is closed anyway
	s.socket.Close()
	s.wg.Wait()
	return context.Cause(s.life)
}

// watch starts goroutines that update the session on the broker's close, cancel and blocked
// notifications.
func (s *session) watch() {
	closed := s.conn.NotifyClose(make(chan *amqp.Error, 1))
	outClosed := s.out.NotifyClose(make(chan *amqp.Error, 1))
	inClosed := s.in.NotifyClose(make(chan *amqp.Error, 1))
	cancelled := s.in.NotifyCancel(make(chan string, 1))
	blocked := s.conn.NotifyBlocked(make(chan amqp.Blocking, 8))

	s.wg.Go(func() {
		for b := range blocked {
			if b.Active {
				s.blocked.Store(&b.Reason)
			} else {
				s.blocked.Store(nil)
			}
		}
	})

	s.wg.Go(func() {
		var reply *amqp.Error
		select {
		case reply = <-closed:
		case reply = <-outClosed:
		case reply = <-inClosed:
		case <-cancelled:
			s.fail(errCancelled)
		case <-s.life.Done():
		}
		s.fail(cmp.Or(reply, amqp.ErrClosed))
	})
}
