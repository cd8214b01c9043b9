package backendtest

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// Link is a proxy that counts and limits a backend's connections, and delays or drops the server's
// responses.
type Link struct {
	*testproxy.Proxy
	open    atomic.Int64
	refusal atomic.Pointer[string] // see LimitToOneConnection; nil means no limit
	delay   atomic.Int64           // of each response, as a time.Duration
	dead    atomic.Int64           // this many of the first connections get no more responses
	frozen  sync.RWMutex           // responses wait while it is locked
}

// NewLink starts a link to the TCP address target.
func NewLink(t *testing.T, target string) *Link {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	l := &Link{}
	l.Proxy = testproxy.Serve(t, listener, func(p *testproxy.Proxy, client net.Conn) {
		connNumber := int64(p.Accepted())
		open := l.open.Add(1)
		defer l.open.Add(-1)
		if refusal := l.refusal.Load(); refusal != nil && open > 1 {
			_, _ = io.WriteString(client, *refusal)
			return
		}

		server, err := p.Dial(target)
		if err != nil {
			return
		}
		defer server.Close()

		go func() {
			defer client.Close()
			buf := make([]byte, 1<<20)
			for size, err := server.Read(buf); err == nil; size, err = server.Read(buf) {
				time.Sleep(time.Duration(l.delay.Load()))
				l.frozen.RLock()
				if connNumber > l.dead.Load() {
					_, _ = client.Write(buf[:size])
				}
				l.frozen.RUnlock()
			}
		}()
		_, _ = io.Copy(server, client)
	})
	return l
}

// LimitToOneConnection makes the link write refusal to every further connection, and close it.
func (l *Link) LimitToOneConnection(refusal string) { l.refusal.Store(&refusal) }

// Silence drops all further responses on the connections that the link has accepted so far.
func (l *Link) Silence() { l.dead.Store(int64(l.Accepted())) }
