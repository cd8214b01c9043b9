package natsstore

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"
)

// link is the connection, and the requests on it that wait for an answer. Many
// may wait at once: what is sent together is pipelined, in its order. It never
// sends anything twice. Safe for concurrent use.
type link struct {
	log   *slog.Logger
	inbox string // of the answers; ends in a dot
	stop  context.CancelFunc
	kept  sync.WaitGroup // done when the last connection is closed

	mu      sync.Mutex
	conn    *nats.Conn
	down    error  // why there is no connection; it is being made again
	losses  uint64 // of connections
	last    uint64 // number given to a request
	inHand  uint64 // that of the one which is being sent
	waiting map[uint64]place
	unsent  []*exchange // while there are any, one goroutine sends the first
}

// request is a message that wants an answer.
type request struct {
	subject string
	header  nats.Header
	data    []byte
}

// reply is the answer to a request, or an error of one of the classes.
type reply struct {
	data   []byte
	header nats.Header
	err    error
}

// exchange is a number of requests that were asked for together. The link's lock
// guards it.
type exchange struct {
	ctx      context.Context // of who waits
	requests []request
	replies  []reply
	ids      []uint64 // of the requests that were sent
	open     int      // replies that are missing
	done     chan struct{}
}

// place is one request of an exchange.
type place struct {
	*exchange
	i int
}

// exchange sends the requests in their order, and waits for all answers until
// ctx is over. There are as many replies, in the same order.
func (l *link) exchange(ctx context.Context, requests []request) []reply {
	x := &exchange{ctx: ctx, requests: requests, replies: make([]reply, len(requests)), open: len(requests), done: make(chan struct{})}
	if len(requests) == 0 {
		return x.replies
	}
	l.mu.Lock()
	if l.unsent = append(l.unsent, x); len(l.unsent) == 1 {
		go l.sendAll()
	}
	l.mu.Unlock()
	select {
	case <-x.done:
	case <-ctx.Done():
		l.giveUp(x, context.Cause(ctx))
	}
	return x.replies
}

// current returns the connection and its generation, which starts at 1 and rises whenever the
// connection is lost, because the next one may lead to another server.
func (l *link) current() (conn *nats.Conn, generation uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.conn, l.losses + 1
}

// ask is exchange for one request.
func (l *link) ask(ctx context.Context, r request) reply { return l.exchange(ctx, []request{r})[0] }

// sendAll sends what there is. The library may block while a server does not read; a caller
// must not wait for that.
func (l *link) sendAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for ; len(l.unsent) > 0; l.unsent = l.unsent[1:] {
		// Of those that are left when nobody waits, giveUp says that they were not sent.
		for x := l.unsent[0]; len(x.ids) < len(x.requests) && x.ctx.Err() == nil; {
			l.sendNext(x)
		}
	}
	l.unsent = nil
}

// sendNext sends a request. The lock is held, but not while the library has it.
func (l *link) sendNext(x *exchange) {
	l.last++
	id, r, conn, losses := l.last, x.requests[len(x.ids)], l.conn, l.losses
	l.waiting[id] = place{x, len(x.ids)}
	x.ids = append(x.ids, id)
	if l.down != nil {
		l.resolve(id, reply{err: notApplied("not sent: %w, and is being made again: %w", errConnectionLost, bare(l.down))})
		return
	}
	l.inHand = id
	l.mu.Unlock()
	err := conn.PublishMsg(&nats.Msg{Subject: r.subject, Reply: l.replyTo(id), Header: r.header, Data: r.data})
	l.mu.Lock()
	l.inHand = 0
	if err == nil && l.losses != losses {
		err = nats.ErrDisconnected
	}
	if err != nil {
		l.resolve(id, reply{err: publishError(err)})
	}
}

func (l *link) replyTo(id uint64) string { return l.inbox + strconv.FormatUint(id, 36) }

// changed notes that a connection is lost, and why, or with nil that it is there again. What was
// sent will not be answered. Only the sender knows of what is being sent whether it was: the
// library tells of a loss late.
func (l *link) changed(conn *nats.Conn, why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != conn {
		return
	}
	if l.down = why; why == nil {
		return
	}
	l.losses++
	for id := range l.waiting {
		if id != l.inHand {
			l.resolve(id, reply{err: unknown("%w, and no answer had come: %w", errConnectionLost, bare(why))})
		}
	}
}

// stillDown notes why the connection could not be made again.
func (l *link) stillDown(why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down != nil {
		l.down = why
	}
}

// errConnectionLost is of a request that was under way, or made, without a connection. A
// new one is made by itself.
var errConnectionLost = errors.New("the connection is lost")

// unsent are more errors by which the client library says that it sent nothing.
var unsent = []error{nats.ErrConnectionClosed, nats.ErrConnectionDraining, nats.ErrBadSubject, nats.ErrHeadersNotSupported, nats.ErrInvalidConnection}

func publishError(err error) error {
	switch {
	case errors.Is(err, nats.ErrReconnectBufExceeded):
		return notApplied("not sent: %w, and is being made again", errConnectionLost)
	case errors.Is(err, nats.ErrMaxPayload):
		return notApplied("not sent: %w; raise the server's max_payload", err)
	case slices.ContainsFunc(unsent, func(e error) bool { return errors.Is(err, e) }):
		return notApplied("not sent: %w", err)
	}
	return unknown("%w, while it was sent: %w", errConnectionLost, err)
}

// resolve gives a request its reply, unless it has one or nobody waits for it. The lock is held.
func (l *link) resolve(id uint64, r reply) {
	p, ok := l.waiting[id]
	if !ok {
		return
	}
	delete(l.waiting, id)
	p.replies[p.i] = r
	if p.open--; p.open == 0 {
		close(p.done)
	}
}

// giveUp ends an exchange: what was sent and not answered is unknown, the rest
// was not sent and never will be.
func (l *link) giveUp(x *exchange, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, id := range x.ids {
		subject := x.requests[i].subject
		l.resolve(id, reply{err: unknown("no answer to a request on %q: %w", subject, cause)})
	}
	for i := len(x.ids); i < len(x.requests); i++ {
		x.replies[i].err = notApplied("given up before it was sent: %w", cause)
	}
}

// onReply is called by the connection for each answer.
func (l *link) onReply(m *nats.Msg) {
	id, err := strconv.ParseUint(m.Subject[strings.LastIndexByte(m.Subject, '.')+1:], 36, 64)
	if err != nil {
		return
	}
	r := reply{data: m.Data, header: m.Header}
	if len(m.Data) == 0 && m.Header.Get("Status") == "503" {
		r = reply{err: notApplied("nobody listens on the subject: JetStream is off (start the server with -js), the stream is gone, or its cluster has no leader just now; a missing stream is created again unless create=false: %w", nats.ErrNoResponders)}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resolve(id, r)
}

// deny fails the requests that the server did not take because of a subject, their own or that
// of their reply. Of several on one subject it does not say which: it may have taken some before
// the right was gone.
func (l *link) deny(subject string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var ids []uint64
	for id, p := range l.waiting {
		if p.requests[p.i].subject == subject || l.replyTo(id) == subject {
			ids = append(ids, id)
		}
	}
	if len(ids) > 1 {
		err = unknown("%w", bare(err))
	}
	for _, id := range ids {
		l.resolve(id, reply{err: err})
	}
}
