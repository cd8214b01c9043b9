package link_test

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

// A proxy that refuses dials keeps its port, and can be mended or closed.
func TestRefusalKeepsPort(t *testing.T) {
	p, _ := newProxy(t)
	for range 3 {
		c, r := dial(t, p)
		sendLine(t, c, "a")
		wantLine(t, r, "re a")

		p.Refuse()
		wantClosed(t, r)
		if _, err := net.Dial("tcp", p.Addr()); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("dial: got %v, want connection refused", err)
		}
		if _, err := net.Listen("tcp", p.Addr()); !errors.Is(err, syscall.EADDRINUSE) {
			t.Fatalf("listening on the proxy's port: got %v, want address in use", err)
		}

		p.Mend()
	}
	p.Refuse() // so that the cleanup closes a proxy that refuses dials
}
