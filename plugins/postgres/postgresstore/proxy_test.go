package postgresstore

import (
	"bytes"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// fault is what the proxy does to the next response.
type fault int32

const (
	none           fault = iota
	swallowCommit        // the response arrives except for its last message, which confirms the commit
	swallowAndHang       // the response is lost, and the connection stays open
)

// proxy forwards traffic between the plugin and the server, and drops messages on demand.
type proxy struct {
	next   atomic.Int32  // the pending fault, which hits only the first connection that sees it
	struck chan struct{} // receives a value when the fault has occurred

	asking atomic.Bool  // the last data came from the client
	trips  atomic.Int32 // the number of round trips
	bytes  atomic.Int64 // the traffic in both directions
}

// newProxy returns settings that go through a proxy.
func newProxy(t testing.TB, set settings) (settings, *proxy) {
	t.Helper()
	p := &proxy{struck: make(chan struct{}, 1)}
	filters := func() (requests, responses testproxy.Filter) { return p.request, p.answer }

	through := set.withURL(t, func(u *url.URL) {
		u.Host = testproxy.Start(t, u.Host, filters).Addr()
		q := u.Query()
		q.Set("sslmode", "disable") // the proxy must read the messages
		u.RawQuery = strings.ReplaceAll(q.Encode(), "+", "%20")
	})
	return through, p
}

// inject sets the next fault and clears the signal of an earlier one.
func (p *proxy) inject(f fault) {
	select {
	case <-p.struck:
	default:
	}
	p.next.Store(int32(f))
}

// request counts data from the client.
func (p *proxy) request(b []byte) ([]byte, bool) {
	p.bytes.Add(int64(len(b)))
	if !p.asking.Swap(true) {
		p.trips.Add(1)
	}
	return b, false
}

// readyForQuery is the last message of every answer.
var readyForQuery = []byte{'Z', 0, 0, 0, 5, 'I'}

func (p *proxy) answer(b []byte) ([]byte, bool) {
	p.asking.Store(false)
	p.bytes.Add(int64(len(b)))
	switch {
	case bytes.HasSuffix(b, readyForQuery) && p.take(swallowCommit):
		return b[:len(b)-len(readyForQuery)], true
	case p.next.Load() == int32(swallowAndHang): // until another fault is injected
		p.signal()
		return nil, false
	}
	return b, false
}

// take reports whether a fault is due, and marks it done.
func (p *proxy) take(f fault) bool {
	taken := p.next.CompareAndSwap(int32(f), int32(none))
	if taken {
		p.signal()
	}
	return taken
}

func (p *proxy) signal() {
	select {
	case p.struck <- struct{}{}:
	default:
	}
}
