package link_test

import (
	"net"
	"testing"
)

func TestDialsFailUntilMend(t *testing.T) {
	p, _ := newProxy(t)
	addr := p.Addr()

	for range 3 {
		p.Refuse()
		p.Refuse() // a repeated fault needs only one Mend
		wantDialError(t, addr)

		p.Mend()
		if got := p.Addr(); got != addr {
			t.Fatalf("address after Mend = %s, want %s", got, addr)
		}
		conn, responses := dial(t, p)
		sendLine(t, conn, "a")
		wantLine(t, responses, "re a")
	}
}

func TestCloseDuringRefusalIsPermanent(t *testing.T) {
	p, _ := newProxy(t)
	p.Refuse()
	if err := p.Close(); err != nil {
		t.Fatalf("Close = %v, want nil", err)
	}

	p.Mend()
	wantDialError(t, p.Addr())
}

func wantDialError(t *testing.T, addr string) {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err == nil {
		conn.Close()
		t.Fatal("the dial succeeded, want it refused")
	}
}
