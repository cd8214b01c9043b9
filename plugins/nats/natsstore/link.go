package natsstore

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

// link owns the connection and matches replies to pending requests. The requests of one exchange
// are pipelined in order, and no request is ever sent twice. A link is safe for concurrent use.
type link struct {
	log        *slog.Logger
	inbox      string          // prefix of the reply subjects; ends in a dot
	life       context.Context // done when the link is closed
	stop       context.CancelFunc
	maintainer sync.WaitGroup // done when the last connection is closed

	mu        sync.Mutex
	conn      *nats.Conn
	down      error  // why the link is disconnected; nil while it is connected
	losses    uint64 // number of times that the connection was lost
	lastID    uint64 // id of the most recent request
	sendingID uint64 // id of the request inside PublishMsg; 0 if there is none
	waiting   map[uint64]pendingRequest
	unsent    []*exchange // send queue; one sendAll goroutine runs while it is not empty

	// unservedSince is when JetStream began to leave this connection's requests unserved; zero
	// if it served the latest one.
	unservedSince time.Time

	lastReply time.Time // when the latest reply arrived, even if its caller had given up
}

// request is a message that expects a reply.
type request struct {
	subject string
	header  nats.Header
	data    []byte
}

// reply is the response to a request, or a classified error.
type reply struct {
	data   []byte
	header nats.Header
	err    error
}

// exchange is a batch of requests and their replies. It is guarded by link.mu.
type exchange struct {
	ctx       context.Context // the caller's context
	requests  []request
	replies   []reply
	ids       []uint64 // ids of the requests that were sent, in order
	remaining int      // number of missing replies
	done      chan struct{}
}

// pendingRequest identifies request i of an exchange.
type pendingRequest struct {
	*exchange
	i int
}

// exchange sends the requests in order and waits until all have a reply or ctx is done. It returns
// one reply per request, in the same order.
func (l *link) exchange(ctx context.Context, requests []request) []reply {
	x := &exchange{
		ctx:       ctx,
		requests:  requests,
		replies:   make([]reply, len(requests)),
		remaining: len(requests),
		done:      make(chan struct{}),
	}
	if len(requests) == 0 {
		return x.replies
	}

	l.mu.Lock()
	l.unsent = append(l.unsent, x)
	if len(l.unsent) == 1 {
		go l.sendAll()
	}
	l.mu.Unlock()

	select {
	case <-x.done:
	case <-ctx.Done():
		l.abandonExchange(x, context.Cause(ctx))
	}

	last := len(requests) - 1
	l.monitorService(requests[last], x.replies[last])
	return x.replies
}

// current returns the connection and its generation, which starts at 1 and rises whenever the
// connection is lost, because the next one may lead to another server.
func (l *link) current() (conn *nats.Conn, generation uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.conn, l.losses + 1
}

// roundTrip sends one request and returns its reply.
func (l *link) roundTrip(ctx context.Context, r request) reply {
	return l.exchange(ctx, []request{r})[0]
}

// sendAll drains the send queue. It runs in its own goroutine, because the client library blocks if
// the server stops reading, and callers must still return at their deadline.
func (l *link) sendAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.unsent) > 0 {
		// Stop when the caller has given up. abandonExchange reports the remaining requests as not
		// sent.
		x := l.unsent[0]
		for len(x.ids) < len(x.requests) && x.ctx.Err() == nil {
			l.sendNext(x)
		}
		l.unsent = l.unsent[1:]
	}
	l.unsent = nil
}

// sendNext sends the next request of x. The caller must hold l.mu, which sendNext releases while it
// publishes.
func (l *link) sendNext(x *exchange) {
	l.lastID++
	id := l.lastID
	r := x.requests[len(x.ids)]
	conn := l.conn
	losses := l.losses
	l.waiting[id] = pendingRequest{exchange: x, i: len(x.ids)}
	x.ids = append(x.ids, id)

	if l.down != nil {
		l.resolve(id, reply{err: notApplied("not sent: %w (reconnecting): %w", errConnectionLost, stripClass(l.down))})
		return
	}

	l.sendingID = id
	l.mu.Unlock()
	err := conn.PublishMsg(&nats.Msg{Subject: r.subject, Reply: l.replyTo(id), Header: r.header, Data: r.data})
	l.mu.Lock()
	l.sendingID = 0

	if err == nil && l.losses != losses {
		err = nats.ErrDisconnected
	}
	if err != nil {
		l.resolve(id, reply{err: publishError(err)})
	}
}

func (l *link) replyTo(id uint64) string { return l.inbox + strconv.FormatUint(id, 36) }

// setConnectionState records that conn was lost because of why, or that it is restored if why is
// nil. A loss fails all pending requests as unknown, except the one that is being published. The
// library reports losses late, so only sendNext can determine whether that request was sent.
func (l *link) setConnectionState(conn *nats.Conn, why error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.conn != conn {
		return
	}
	l.down = why
	if why == nil {
		return
	}

	l.losses++
	l.unservedSince = time.Time{}
	for id := range l.waiting {
		if id != l.sendingID {
			l.resolve(id, reply{err: unknown("%w and no response was received: %w", errConnectionLost, stripClass(why))})
		}
	}
}

// updateDownReason records why a reconnection attempt failed. It does nothing while the link is
// connected.
func (l *link) updateDownReason(why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down != nil {
		l.down = why
	}
}

// errConnectionLost reports that there was no connection for a request, or that the connection
// broke while the request was in flight. The link reconnects automatically.
var errConnectionLost = errors.New("the connection is lost")

// errNoResponse reports that a request was sent, and that its caller stopped waiting.
var errNoResponse = errors.New("no response to a request")

// notSentErrors are further errors that the client library returns only if it sent nothing.
var notSentErrors = []error{
	nats.ErrConnectionClosed,
	nats.ErrConnectionDraining,
	nats.ErrBadSubject,
	nats.ErrHeadersNotSupported,
	nats.ErrInvalidConnection,
}

func publishError(err error) error {
	switch {
	case errors.Is(err, nats.ErrReconnectBufExceeded):
		return notApplied("not sent: %w (reconnecting)", errConnectionLost)
	case errors.Is(err, nats.ErrMaxPayload):
		return notApplied("not sent: %w; raise the server's max_payload", err)
	case slices.ContainsFunc(notSentErrors, func(e error) bool { return errors.Is(err, e) }):
		return notApplied("not sent: %w", err)
	}
	return unknown("%w and the request may have been sent: %w", errConnectionLost, err)
}

// resolve delivers the reply to a request, unless the request is no longer pending. The caller must
// hold l.mu.
func (l *link) resolve(id uint64, r reply) {
	p, ok := l.waiting[id]
	if !ok {
		return
	}

	delete(l.waiting, id)
	p.replies[p.i] = r
	p.remaining--
	if p.remaining == 0 {
		close(p.done)
	}
}

// abandonExchange ends an exchange whose caller has stopped waiting. Requests that were sent and
// have no reply fail as unknown. The unsent requests fail as not applied and are never sent.
func (l *link) abandonExchange(x *exchange, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for i, id := range x.ids {
		subject := x.requests[i].subject
		l.resolve(id, reply{err: unknown("%w on %q: %w", errNoResponse, subject, cause)})
	}

	for i := len(x.ids); i < len(x.requests); i++ {
		x.replies[i].err = notApplied("not sent before the call ended: %w", cause)
	}
}

// onReply handles a message on the inbox subscription.
func (l *link) onReply(m *nats.Msg) {
	lastToken := m.Subject[strings.LastIndexByte(m.Subject, '.')+1:]
	id, err := strconv.ParseUint(lastToken, 36, 64)
	if err != nil {
		return
	}

	r := reply{data: m.Data, header: m.Header}
	if len(m.Data) == 0 && m.Header.Get("Status") == "503" {
		r = reply{err: notApplied("no JetStream server responds on the subject: "+
			"JetStream is off (start the server with -js), the stream is gone, or its cluster currently has no leader; "+
			"a missing stream is created again if the option create is true: %w", nats.ErrNoResponders)}
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if r.err == nil {
		l.lastReply = time.Now()
	}
	l.resolve(id, r)
}

// silence returns the time since the latest reply.
func (l *link) silence() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.lastReply)
}

// withoutDomain returns subject with $JS.DOMAIN.API replaced by $JS.API, as a server of that domain
// replaces it before it checks permissions.
func withoutDomain(subject string) string {
	if parts := strings.SplitN(subject, ".", 4); len(parts) == 4 && parts[0] == "$JS" && parts[2] == "API" {
		return "$JS.API." + parts[3]
	}
	return subject
}

// failDenied fails the pending requests whose subject or reply subject the server has denied. If
// several requests match, they fail as unknown: the server does not say which one it denied, and
// may have accepted some before the permission was revoked.
func (l *link) failDenied(subject string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	var ids []uint64
	for id, p := range l.waiting {
		sent := p.requests[p.i].subject
		if sent == subject || withoutDomain(sent) == subject || l.replyTo(id) == subject {
			ids = append(ids, id)
		}
	}

	if len(ids) > 1 {
		err = unknown("%w", stripClass(err))
	}
	for _, id := range ids {
		l.resolve(id, reply{err: err})
	}
}
