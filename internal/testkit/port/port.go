// Package port reserves TCP ports for tests. A test that learns a port by listening and closing can
// lose the port to any other listener or outgoing connection on the machine.
package port

import (
	"net"
	"strconv"
	"testing"
)

// Reserve returns a port of 127.0.0.1 that refuses connections until a server listens on it. Servers
// may listen on the port and close it any number of times, if they set SO_REUSEADDR, as package net
// does. Linux assigns the port to no other socket until the test ends. Other systems may.
func Reserve(t testing.TB) int {
	t.Helper()
	port, err := reserve(t)
	if err != nil {
		t.Fatalf("reserve a port: %v", err)
	}
	return port
}

// RefusingAddr returns a loopback address, as host:port, on which nothing listens.
func RefusingAddr(t testing.TB) string {
	t.Helper()
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(Reserve(t)))
}
