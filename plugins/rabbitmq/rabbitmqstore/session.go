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

// session is one connection to the broker, from its attachment to the log to
// its end: a channel that writes and one that reads. A session that fails is
// over; the link begins another one. The driver's own recovery is not used: it
// would send again what may have been sent.
type session struct {
	writer  string // names our records in the log
	conn    *amqp.Connection
	socket  net.Conn
	out, in *amqp.Channel
	product string

	sending sync.Mutex // held while a record is sent
	seq     uint64     // of the last one

	blocked atomic.Pointer[string] // why the broker takes no publishes; nil: it does

	mu       sync.Mutex
	flights  map[uint64]*flight      // sent and not back, by seq
	newest   int64                   // a message near the end of the log, as it was found; -1 if it was empty
	seen     chan struct{}           // closed when that was read
	progress atomic.Int64            // when the last message was read
	life     context.Context         // its cause says why the session ended
	fail     context.CancelCauseFunc // the first reason counts
	wg       sync.WaitGroup
}

func newSession() *session {
	s := &session{writer: rand.Text(), flights: map[uint64]*flight{}, newest: -1, seen: make(chan struct{})}
	s.life, s.fail = context.WithCancelCause(context.Background())
	return s
}

// heartbeat finds a dead connection within three of it. Calls have their own,
// shorter bound.
const heartbeat = 5 * time.Second

// dial connects, bounded by ctx.
func dial(ctx context.Context, set settings, t *target) (s *session, err error) {
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", t.String())
	if err != nil {
		return nil, err
	}
	// The driver's handshakes and declarations wait for ever: closing the socket
	// ends them.
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	defer stop()
	defer func() {
		if err != nil {
			raw.Close()
		}
	}()
	socket := net.Conn(&boundedConn{raw, set.callTimeout})
	if t.tls != nil {
		secure := tls.Client(socket, t.tls)
		if err := secure.HandshakeContext(ctx); backend.ConnectionClosed(err) {
			return nil, closedEarly(err)
		} else if err != nil {
			return nil, err
		}
		socket = secure
	}
	properties := amqp.NewConnectionProperties()
	properties.SetClientConnectionName("anarchon " + set.namespace)
	heard := newHearingConn(socket)
	conn, err := amqp.Open(heard, amqp.Config{
		SASL:       []amqp.Authentication{&amqp.PlainAuth{Username: t.username, Password: t.password}},
		Vhost:      t.vhost,
		Heartbeat:  heartbeat,
		Properties: properties,
	})
	if err != nil {
		return nil, heard.cause(err)
	}
	s = newSession()
	s.conn, s.socket, s.product = conn, raw, fmt.Sprint(conn.Properties["product"], " ", conn.Properties["version"])
	s.out, err = conn.Channel()
	return s, err
}

// boundedConn bounds each write: a broker that takes nothing more must not hold
// a call, or the heartbeats, for ever.
type boundedConn struct {
	net.Conn
	most time.Duration
}

func (c *boundedConn) Write(b []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(c.most)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// hearingConn remembers how reading ended. If the broker hangs up while the driver opens
// the connection, for want of a client's certificate, say, the driver may tell only that
// it could not write any more.
type hearingConn struct {
	net.Conn
	received  atomic.Bool // the peer has sent at least one byte
	ended     atomic.Pointer[error]
	readEnded chan struct{} // closed when ended is set
}

func newHearingConn(conn net.Conn) *hearingConn {
	return &hearingConn{Conn: conn, readEnded: make(chan struct{})}
}

func (c *hearingConn) Read(b []byte) (int, error) {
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
func (c *hearingConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err != nil && !c.received.Load() {
		select {
		case <-c.readEnded:
		case <-time.After(time.Second):
		}
	}
	return n, err
}

// cause returns why the driver could not open the connection: what the broker said, if it
// said something, or else how reading ended.
func (c *hearingConn) cause(err error) error {
	ended := c.ended.Load()
	if ended != nil && !c.received.Load() && backend.ConnectionClosed(*ended) {
		return closedEarly(*ended)
	}
	var said *amqp.Error
	if ended == nil || errors.As(err, &said) && said != amqp.ErrClosed {
		return err
	}
	return *ended
}

// end closes the connection, waits for the session's goroutines, and returns the first reason
// for its end. It takes a second at most if the broker does not answer.
func (s *session) end(why error) error {
	s.fail(why)
	_ = s.conn.CloseDeadline(time.Now().Add(time.Second)) // a goodbye; the socket is closed anyway
	s.socket.Close()
	s.wg.Wait()
	return context.Cause(s.life)
}

// watch turns what the broker says beside deliveries into the session's state.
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
		var said *amqp.Error
		select {
		case said = <-closed:
		case said = <-outClosed:
		case said = <-inClosed:
		case <-cancelled:
			s.fail(errCancelled)
		case <-s.life.Done():
		}
		s.fail(cmp.Or(said, amqp.ErrClosed))
	})
}
