// Package testproxy provides a TCP proxy that tests put between a backend and its
// server. The package manages the listener and the connections. Each test supplies
// the filters that understand its wire protocol and inject faults.
package testproxy

import (
	"net"
	"sync"
	"testing"
)

// A Filter inspects the bytes of one read and returns the bytes to forward. If
// disconnect is true, the proxy closes both connections after forwarding them.
// A nil Filter forwards everything.
type Filter func(data []byte) (forward []byte, disconnect bool)

// Filters returns the filters for a new connection, one for each direction.
type Filters func() (requests, responses Filter)

// Proxy accepts connections until its test ends.
type Proxy struct {
	listener   net.Listener
	goroutines sync.WaitGroup

	mu       sync.Mutex
	open     map[net.Conn]bool // The value is true for a connection to a client.
	refusing bool
	accepted int
}

// Start starts a proxy on a free loopback port that forwards to the TCP address
// target. If filters is nil, the proxy forwards everything.
func Start(t testing.TB, target string, filters Filters) *Proxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return StartOn(t, listener, target, filters)
}

// StartOn is like [Start] with the given listener, which the proxy closes.
func StartOn(t testing.TB, listener net.Listener, target string, filters Filters) *Proxy {
	return Serve(t, listener, func(p *Proxy, client net.Conn) {
		server, err := p.Dial(target)
		if err != nil {
			return
		}

		var requests, responses Filter
		if filters != nil {
			requests, responses = filters()
		}
		p.goroutines.Go(func() { p.forward(server, client, responses) })
		p.forward(client, server, requests)
	})
}

// Serve calls handle in a new goroutine for each connection, and closes the
// connection when handle returns. It is for tests that need more control than a
// [Filter] gives. When the test ends, the proxy closes the listener and all
// connections, and waits for the handlers.
func Serve(t testing.TB, listener net.Listener, handle func(p *Proxy, client net.Conn)) *Proxy {
	p := &Proxy{listener: listener, open: map[net.Conn]bool{}}
	p.goroutines.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			if p.track(client, true) {
				p.goroutines.Go(func() {
					defer p.release(client)
					handle(p, client)
				})
			}
		}
	})

	t.Cleanup(func() {
		p.Stop()
		p.goroutines.Wait()
	})
	return p
}

// Addr returns the address on which the proxy listens.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Accepted returns the number of connections that the proxy has accepted.
func (p *Proxy) Accepted() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.accepted
}

// Dial opens a TCP connection to a server. [Proxy.Disconnect] closes it along
// with the others.
func (p *Proxy) Dial(address string) (net.Conn, error) {
	server, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	if !p.track(server, false) {
		return nil, net.ErrClosed
	}
	return server, nil
}

// Disconnect closes all open connections. Clients can reconnect.
func (p *Proxy) Disconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for conn := range p.open {
		conn.Close()
	}
	clear(p.open)
}

// SetUnreachable simulates an outage of the server, or ends it. An outage closes
// all open connections, and every new connection immediately.
func (p *Proxy) SetUnreachable(unreachable bool) {
	p.mu.Lock()
	p.refusing = unreachable
	p.mu.Unlock()
	if unreachable {
		p.Disconnect()
	}
}

// Stop closes the listener and all connections permanently.
func (p *Proxy) Stop() {
	p.listener.Close()
	p.SetUnreachable(true)
}

// SendToClients writes data to every connected client, as if the server had sent it.
func (p *Proxy) SendToClients(t testing.TB, data string) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	for conn, isClient := range p.open {
		if !isClient {
			continue
		}
		if _, err := conn.Write([]byte(data)); err != nil {
			t.Fatal(err)
		}
	}
}

// track registers a new connection. During an outage it closes the connection
// instead, and returns false.
func (p *Proxy) track(conn net.Conn, isClient bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refusing {
		conn.Close()
		return false
	}

	if isClient {
		p.accepted++
	}
	p.open[conn] = isClient
	return true
}

func (p *Proxy) release(conn net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.open, conn)
	conn.Close()
}

// forward copies one direction through a filter, and then closes both connections.
func (p *Proxy) forward(from, to net.Conn, filter Filter) {
	defer p.release(from)
	defer p.release(to)

	buf := make([]byte, 64<<10)
	for {
		n, readErr := from.Read(buf)
		data := buf[:n]
		disconnect := false
		if n > 0 && filter != nil {
			data, disconnect = filter(data)
		}

		if len(data) > 0 {
			if _, err := to.Write(data); err != nil {
				return
			}
		}
		if readErr != nil || disconnect {
			return
		}
	}
}
