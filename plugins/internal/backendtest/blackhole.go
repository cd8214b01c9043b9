package backendtest

import (
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// blackhole is a proxy that simulates one outage, after which the server's address has moved.
// Connections from before the outage stay open and silent forever, and those from during the outage
// hang in their handshake.
type blackhole struct {
	*testproxy.Proxy
	started, ended atomic.Bool
}

func newBlackhole(t *testing.T, target string) *blackhole {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	b := &blackhole{}
	b.Proxy = testproxy.Serve(t, listener, func(p *testproxy.Proxy, client net.Conn) {
		isNew := b.ended.Load()
		isSilent := func() bool { return b.started.Load() && !isNew }
		if !isSilent() {
			forwardUntil(isSilent, p, client, target)
		}

		// The client must not notice that the connection to the server is closed.
		if isSilent() {
			_, _ = io.Copy(io.Discard, client)
		}
	})
	return b
}

func (b *blackhole) startOutage() { b.started.Store(true) }
func (b *blackhole) endOutage()   { b.ended.Store(true) }

// forwardUntil connects client to target until the client disconnects or isSilent returns true.
func forwardUntil(isSilent func() bool, p *testproxy.Proxy, client net.Conn, target string) {
	server, err := p.Dial(target)
	if err != nil {
		return
	}
	defer server.Close()

	forward := func(from, to net.Conn) {
		buf := make([]byte, 64<<10)
		for size, err := from.Read(buf); err == nil && !isSilent(); size, err = from.Read(buf) {
			_, _ = to.Write(buf[:size])
		}
		if !isSilent() {
			to.Close()
		}
	}
	go forward(server, client)
	forward(client, server)
}
