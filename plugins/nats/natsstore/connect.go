package natsstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"regexp"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

const (
	// connectTimeout bounds the first connection, over all servers.
	connectTimeout = 5 * time.Second
	// Pauses between attempts to connect again grow between these.
	minReconnectWait = 100 * time.Millisecond
	maxReconnectWait = 2 * time.Second
	// A connection that answers no ping for this long is dead.
	pingInterval = 3 * time.Second
	pingsOut     = 2
)

// connect makes the first connection of a link.
func connect(ctx context.Context, log *slog.Logger, s *settings) (l *link, err error) {
	life, stop := context.WithCancel(context.Background())
	l = &link{log: log, inbox: s.inboxPrefix + "." + strings.TrimPrefix(nats.NewInbox(), nats.InboxPrefix) + ".", stop: stop, waiting: map[uint64]place{}}
	first := make(chan error, 1)
	l.kept.Go(func() { l.keep(life, s, first) })
	select {
	case err = <-first:
	case <-ctx.Done(): // the attempt ends by its own timeout
		err = notApplied("connect: %w", context.Cause(ctx))
	}
	if err != nil {
		stop()
	}
	return l, err
}

// keep has a connection as long as the link lives. The library mends one that breaks. A new one
// is made after an error of the server's that it does not know, and when answers may no longer be
// heard: the server tells nobody when they may again.
func (l *link) keep(life context.Context, s *settings, first chan<- error) {
	wait, err := l.dial(life, s)
	for first <- err; err == nil; {
		err = wait()
		for attempts := 0; err != nil && life.Err() == nil; attempts++ {
			l.stillDown(err)
			l.log.Warn("the connection to NATS was ended and is being made again", "error", err)
			if sleep(life, reconnectWait(attempts)) {
				wait, err = l.dial(life, s)
			}
		}
		if err == nil {
			l.log.Info("connected to NATS again", "server", l.conn.ConnectedAddr())
		}
	}
}

// dial makes a connection on which answers are heard, and uses it from then on. wait closes it
// when it is over, and says why. An error says what to do.
func (l *link) dial(life context.Context, s *settings) (wait func() error, err error) {
	t, err := s.target()
	if err != nil {
		return nil, err
	}
	use, end := context.WithCancelCause(life)
	conn, err := nats.Connect(t.servers, l.options(s, &t, end)...)
	if err != nil {
		end(nil)
		return nil, connectError(err, t.secure, t.tlsFirst)
	}
	wait = func() error {
		<-use.Done()
		l.changed(conn, context.Cause(use))
		conn.Close()
		return context.Cause(use)
	}
	answers, err := conn.Subscribe(l.inbox+"*", l.onReply)
	if err == nil { // none must be dropped because there are many; a refusal comes before the flush is answered
		err = errors.Join(answers.SetPendingLimits(-1, -1), conn.FlushTimeout(connectTimeout))
	}
	if err != nil {
		end(fmt.Errorf("subscribe to the answers: %w", err))
	} else if err := conn.LastError(); errors.Is(err, nats.ErrPermissionViolation) {
		l.onError(err, end) // the library tells it late
	}
	if use.Err() != nil {
		return nil, asRead(wait())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conn, l.down = conn, nil
	return wait, nil
}

// reconnectWait is the pause after so many attempts, the same for no two
// instances: all of them lose a server at the same moment.
func reconnectWait(attempts int) time.Duration {
	d := min(minReconnectWait<<min(attempts, 10), maxReconnectWait)
	return d/2 + rand.N(d/2)
}

// close ends the connection. No request may be made any more.
func (l *link) close() {
	l.stop()
	l.kept.Wait()
}

// options are those of every connection. What matters: while there is no
// connection nothing is kept to be sent later, since its sender may have given
// up; it is made again for ever; a write that hangs ends. A server that refuses us twice
// ends the connection, and the next one reads again who we are.
func (l *link) options(s *settings, t *target, end func(why error)) []nats.Option {
	return append([]nats.Option{
		nats.Name("anarchon " + s.namespace),
		nats.RetryOnFailedConnect(false),
		nats.Timeout(connectTimeout / time.Duration(t.count)),
		nats.MaxReconnects(-1),
		nats.CustomReconnectDelay(reconnectWait),
		nats.ReconnectBufSize(-1),
		nats.FlusherTimeout(s.callTimeout),
		nats.ReconnectOnFlusherError(),
		nats.PingInterval(pingInterval),
		nats.MaxPingsOutstanding(pingsOut),
		nats.NoCallbacksAfterClientClose(),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { l.onError(err, end) }),
		nats.DisconnectErrHandler(func(c *nats.Conn, err error) {
			if err != nil {
				l.log.Warn("the connection to NATS is lost and is being made again", "error", err)
			}
			l.changed(c, cmp.Or(err, nats.ErrConnectionClosed))
		}),
		nats.ReconnectHandler(func(c *nats.Conn) {
			l.changed(c, nil)
			l.log.Info("connected to NATS again", "server", c.ConnectedAddr())
		}),
		nats.ClosedHandler(func(c *nats.Conn) { end(cmp.Or(c.LastError(), nats.ErrConnectionClosed)) }),
	}, t.options...)
}

var denied = regexp.MustCompile(`(?i)violation for (publish to|publish with reply of|subscription to) "([^"]*)"`)

// onError is told what the server says apart from answers. A request that is not
// permitted gets no answer but this.
func (l *link) onError(err error, end func(why error)) {
	m := denied.FindStringSubmatch(err.Error())
	if m == nil {
		l.stillDown(err)
		l.log.Warn("NATS reports an error", "error", err)
		return
	}
	switch subject := m[2]; strings.ToLower(m[1]) {
	case "publish to":
		l.deny(subject, notApplied("the user may not publish to %q: %w; grant it, docs/nats.md lists what the plugin needs", subject, err))
	case "publish with reply of":
		l.deny(subject, notApplied("the user may not name %q as reply: %w; grant it, or set inboxPrefix to what is granted", subject, err))
	default:
		end(notApplied("the user may not subscribe to %q, where answers come: %w; grant it, or set inboxPrefix to what is granted", subject, err))
	}
}

// connectError classifies a failure to connect. The error matches [store.ErrAway] if no server
// responded, so that a later attempt may succeed.
func connectError(err error, secure, tlsFirst bool) error {
	remedy := connectRemedy(err, secure)
	switch {
	case !tlsFirst && errors.Is(err, nats.ErrTLS) && strings.Contains(err.Error(), "after TLS handshake"):
		// The server sent its greeting and then rejected the client's certificate. Use %v, not
		// %w, because the host takes a reset connection for an unreachable store.
		return notApplied("connect: %v%s", err, remedy)
	case errors.Is(err, nats.ErrNoServers), backend.ConnectionClosed(err):
		return fmt.Errorf("%w: %w", store.ErrAway, notApplied("connect: %w%s", err, remedy))
	}
	return notApplied("connect: %w%s", err, remedy)
}

// connectRemedy says what a failure to connect means, and what to do.
func connectRemedy(err error, secure bool) string {
	switch {
	case errors.Is(err, nats.ErrNoServers):
		return ": no server listens there; look at url, and whether the server runs"
	case errors.Is(err, nats.ErrAuthorization), errors.Is(err, nats.ErrAuthExpired), errors.Is(err, nats.ErrAuthRevoked):
		return ": the server does not let us in; look at user and password, token, credsFile or nkeySeedFile"
	// What the server answers to the first word, the library gives as text.
	case strings.Contains(err.Error(), "maximum connections exceeded"), strings.Contains(err.Error(), "maximum account active connections exceeded"):
		return ": a limit of connections is reached; raise it, each instance needs one"
	case backend.ConnectionClosed(err):
		return ": the server closed the connection at once; it may still be starting behind a proxy, or else its log says why: a limit of connections may be reached, it may want TLS first (tlsFirst), or it may not accept the client's certificate (certFile)"
	case errors.Is(err, nats.ErrSecureConnRequired):
		return ": the server wants TLS; set tls, or tls:// in url"
	case errors.Is(err, nats.ErrSecureConnWanted):
		return ": the server has no TLS; take tls, and tls:// in url, away"
	}
	if hint := backend.ConnectHint(err, secure); hint != "" {
		return ": " + hint
	}
	return ""
}

// sleep waits, unless ctx is over first, and reports whether it is not.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
