package mysqlstore

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// proxy forwards connections to a server, and fails over to the next server during a commit.
type proxy struct {
	url         string
	first, next string
	atCommit    atomic.Pointer[failure]
	failed      atomic.Bool
}

// failure is how a commit fails.
type failure struct {
	arrives bool   // the commit reaches the server
	answer  string // the packet that the proxy responds with; if empty, it disconnects
}

// newProxy listens on address and forwards to the server in url. If next is empty, it keeps using
// that server after a failure.
func newProxy(t *testing.T, network, address, url, next string) *proxy {
	t.Helper()
	c, err := mysql.ParseDSN(url)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}

	p := &proxy{first: c.Addr, next: cmp.Or(next, c.Addr)}
	c.Net, c.Addr = network, l.Addr().String()
	p.url = c.FormatDSN()
	testproxy.Serve(t, l, p.serve)
	return p
}

func (p *proxy) serve(conns *testproxy.Proxy, client net.Conn) {
	to := p.first
	if p.failed.Load() {
		to = p.next
	}
	server, err := conns.Dial(to)
	if err != nil {
		return
	}
	defer server.Close()

	var dropResponses atomic.Bool
	serverClosed := make(chan bool)
	go func() {
		defer close(serverClosed)
		for b := packet(server); b != nil; b = packet(server) {
			if !dropResponses.Load() {
				_, _ = client.Write(b)
			}
		}
	}()

	// Forward all requests except the first COMMIT after a failure was set.
	for b := packet(client); b != nil; b = packet(client) {
		f := p.atCommit.Load()
		if f == nil || !bytes.HasSuffix(b, []byte("COMMIT")) || p.failed.Swap(true) {
			_, _ = server.Write(b)
			continue
		}

		dropResponses.Store(true)
		if f.arrives {
			const quitPacket = "\x01\x00\x00\x00\x01" // makes the server disconnect after the commit
			_, _ = server.Write(append(b, quitPacket...))
			<-serverClosed
		}
		_, _ = io.WriteString(client, f.answer)
		return
	}
}

// packet reads one MySQL protocol packet, including its header. It returns nil at the end of the
// stream.
func packet(from io.Reader) []byte {
	b := make([]byte, 4)
	if _, err := io.ReadFull(from, b); err != nil {
		return nil
	}

	// The header starts with the payload's length, in three little-endian bytes.
	b = append(b, make([]byte, int(b[0])|int(b[1])<<8|int(b[2])<<16)...)
	if _, err := io.ReadFull(from, b[4:]); err != nil {
		return nil
	}
	return b
}

func TestCutAtCommit(t *testing.T) { cutAtCommit(t, freshOptions(t), "") }

// cutAtCommit checks that a claim has an unknown outcome if the response to its commit is lost. If
// the commit reached the server, the claimant holds the run; otherwise the run is free.
func cutAtCommit(t *testing.T, o map[string]any, next string) {
	const lost = "\x0d\x00\x00\x01\xff\xdd\x07#HY000lost" // an error packet with 2013, "lost connection"
	for i, f := range []failure{
		{arrives: true},
		{arrives: false},
		{arrives: true, answer: lost},
		{arrives: false, answer: lost},
	} {
		p := newProxy(t, "tcp", "127.0.0.1:0", o["url"].(string), next)
		b := mustStart(t, with(o, "url", p.url))

		p.atCommit.Store(&f)
		q := claimOf(fmt.Sprint("cut ", i))
		q.Lease *= 10
		if a, err := b.Claim(t.Context(), q); err == nil || errors.Is(err, store.ErrNotApplied) {
			t.Fatalf("%+v: %+v, %v; want it unknown", f, a, err)
		}

		// A rival claims first, and wins only if the commit did not arrive. Otherwise the original wins.
		rival := q
		rival.ID = store.NewClaimID()
		for _, claim := range []store.ClaimRequest{rival, q} {
			a, err := b.Claim(t.Context(), claim)
			if err != nil {
				t.Errorf("%+v: claim after the failure: %v", f, err)
				continue
			}
			if a.Attempt != 1 {
				t.Errorf("%+v: Attempt = %d, want 1", f, a.Attempt)
			}
			wantWon := f.arrives == (claim.ID == q.ID)
			if won := a.Verdict == store.VerdictWon; won != wantWon {
				t.Errorf("%+v: Verdict = %v; want won: %v", f, a.Verdict, wantWon)
			}
		}
	}
}

func TestUnixSocket(t *testing.T) {
	o := freshOptions(t)
	p := newProxy(t, "unix", filepath.Join(t.TempDir(), "s"), o["url"].(string), "")
	checkWorks(t, mustStart(t, with(o, "url", p.url)))
}
