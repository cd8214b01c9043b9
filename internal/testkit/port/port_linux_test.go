package port

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"
)

func TestReservedPortsAreNotAssigned(t *testing.T) {
	reserved := map[string]bool{}
	for range 200 {
		addr := fmt.Sprint("127.0.0.1:", Reserve(t))
		reserved[addr] = true
		listenOnce(t, addr) // the reservation must outlast a server
	}

	// Without the reservations, about one listener in 35 would get one of the ports.
	for range 1000 {
		if addr := listenOnce(t, "127.0.0.1:0"); reserved[addr] {
			t.Fatalf("another listener got the reserved address %s", addr)
		}
	}
}

func TestRefusingAddr(t *testing.T) {
	if _, err := net.Dial("tcp", RefusingAddr(t)); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("Dial returned %v, want ECONNREFUSED", err)
	}
}

// listenOnce opens and closes a listener, and returns its address.
func listenOnce(t *testing.T, addr string) string {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}
