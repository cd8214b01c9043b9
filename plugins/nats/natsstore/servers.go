package natsstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// maxUnserved is how long JetStream may leave all requests unserved before the link switches to the
// next server. A server that is cut off from its cluster or hub still responds to pings, so the
// client library would stay connected to it.
const maxUnserved = 5 * time.Second

// monitorService records whether JetStream served a request, and switches to the next server after
// maxUnserved.
func (l *link) monitorService(q request, r reply) {
	unserved := errors.Is(r.err, errNoResponse) || errors.Is(r.err, nats.ErrNoResponders) || reportsNoLeader(r.data)

	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.down != nil: // the link is reconnecting already
	case !unserved:
		// Stream info proves nothing, because a server without a leader provides it too.
		if r.err == nil && !strings.Contains(q.subject, ".STREAM.INFO.") {
			l.unservedSince = time.Time{}
		}
	case l.unservedSince.IsZero():
		l.unservedSince = time.Now()
	case time.Since(l.unservedSince) >= maxUnserved:
		l.unservedSince = time.Time{}
		l.log.Warn("the connection to NATS gets no service from JetStream; reconnecting")
		go switchServer(l.conn)
	}
}

// reportsNoLeader reports whether data is a refusal with codeClusterUnavailable.
func reportsNoLeader(data []byte) bool {
	if !bytes.Contains(data, []byte(`"err_code"`)) { // avoid decoding every response twice
		return false
	}
	_, err := parseResponse(reply{data: data})
	return hasCode(err, codeClusterUnavailable)
}

// switchServer makes conn reconnect to the next server that it knows, which is the same server if
// there is no other. It blocks for up to callTimeout if the server has stopped reading.
func switchServer(conn *nats.Conn) {
	_ = conn.ForceReconnect() // fails only if conn is closed, and then the link dials again
}

// errOtherServer reports that the link is switching to the server that has or will create a stream.
var errOtherServer = errors.New("the stream belongs on another server in url; reconnecting")

// selectStreamServer returns nil if a stream that is missing on the connected server may be created
// there. Servers that are in no cluster share no streams, and instances with a stream on each would
// run every slot twice. All instances therefore use the server that has the stream or, if every
// server responds and none has it, the server with the lowest ID.
//
// If that is another server, selectStreamServer switches servers and returns errOtherServer.
func (b *claimOnlyBackend) selectStreamServer(ctx context.Context, stream string) error {
	conn, _ := b.link.current()
	connectedID := conn.ConnectedServerId()
	hasJetStream, _ := conn.ConnectedServerJetStream()
	otherDomain := b.settings.domain != "" && b.settings.domain != conn.ConnectedDomain()
	forwards := !hasJetStream || otherDomain
	if conn.IsConnected() {
		sharesStreams := forwards || conn.ConnectedClusterName() != ""
		if sharesStreams {
			return nil
		}
	}

	t, err := b.settings.target()
	if err != nil || t.count == 1 {
		return asRead(err)
	}

	ids := make([]string, t.count)
	errs := make([]error, t.count)
	var lookups sync.WaitGroup
	for i, server := range strings.Split(t.servers, ",") {
		one := t
		one.servers = server
		one.count = 1
		lookups.Go(func() { ids[i], errs[i] = b.lookUpOnServer(ctx, one, stream) })
	}
	lookups.Wait()

	var holders []string
	var failure error
	for i, err := range errs {
		if err == nil {
			holders = append(holders, ids[i])
		} else if !hasCode(err, jetstream.JSErrCodeStreamNotFound) {
			failure = cmp.Or(failure, err)
		}
	}

	switch {
	case len(holders) == 0 && failure != nil:
		return notApplied("stream %s is missing on a server that is in no cluster, "+
			"and another server in url may still have it (%v); "+
			"start that server, or name only servers of one cluster in url", stream, stripClass(failure))
	case slices.Contains(holders, connectedID):
		return nil
	case len(holders) == 0 && connectedID == slices.Min(ids):
		return nil
	}

	switchServer(conn)
	return notApplied("look up stream %s: %w", stream, errOtherServer)
}

// lookUpOnServer requests a stream's info over a temporary connection to t. It returns the server's
// ID if it could connect, and a nil error only if the stream exists.
func (b *claimOnlyBackend) lookUpOnServer(ctx context.Context, t target, stream string) (id string, err error) {
	set := b.settings
	set.target = func() (target, error) { return t, nil }
	l, err := connect(ctx, slog.New(slog.DiscardHandler), &set)
	if err != nil {
		return "", err
	}
	defer l.close()

	conn, _ := l.current()
	id = conn.ConnectedServerId()
	_, err = newAPI(l, set.domain).call(ctx, "INFO."+stream, nil)
	return id, err
}
