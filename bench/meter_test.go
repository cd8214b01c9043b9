package bench

import (
	"bytes"
	"io"
	"net"
	"sync/atomic"
	"testing"
)

// trafficMeter is a TCP proxy that counts the traffic between clients and one server.
type trafficMeter struct {
	addr          string // where clients connect
	countRequests requestCounter
	gate          *gate // nil if requests are not delayed

	// rewrite returns what to forward for one read from a client, and may take its time. It may be nil.
	rewrite func(request []byte) []byte

	connects atomic.Int64
	requests atomic.Int64
	bytes    atomic.Int64 // in both directions, without TCP headers
}

// A requestCounter returns the number of requests in one read from a client.
type requestCounter func(data []byte) int

// countRoundTrip suits clients that wait for a response before they send more. A pipeline counts as
// one request, unless it arrives in several reads.
func countRoundTrip([]byte) int { return 1 }

// countPublishes counts the PUB and HPUB operations of a NATS client. It misses an operation whose
// name is split between two reads.
func countPublishes(data []byte) int { return bytes.Count(data, []byte("PUB ")) }

// startMeter forwards connections to the address target until the test ends.
func startMeter(t *testing.T, target string, countRequests requestCounter) *trafficMeter {
	t.Helper()
	return startGatedMeter(t, target, countRequests, nil)
}

// startGatedMeter is like startMeter, but passes all requests through g.
func startGatedMeter(t *testing.T, target string, countRequests requestCounter, g *gate) *trafficMeter {
	t.Helper()
	m := &trafficMeter{countRequests: countRequests, gate: g}
	m.start(t, target)
	return m
}

// start sets m.addr, and forwards its connections to the address target until the test ends.
func (m *trafficMeter) start(t *testing.T, target string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { listener.Close() })

	m.addr = listener.Addr().String()
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			m.connects.Add(1)
			go m.forward(client, target)
		}
	}()
}

// forward copies both directions until either side disconnects.
func (m *trafficMeter) forward(client net.Conn, target string) {
	defer client.Close()
	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}

	go func() {
		defer server.Close()
		requests := io.TeeReader(client, observer(m.onRequests))
		switch {
		case m.gate != nil:
			m.gate.copy(server, requests)
		case m.rewrite != nil:
			io.Copy(observer(func(request []byte) { server.Write(m.rewrite(request)) }), requests)
		default:
			io.Copy(server, requests)
		}
	}()
	io.Copy(client, io.TeeReader(server, observer(m.onResponses)))
}

func (m *trafficMeter) onRequests(data []byte) {
	m.requests.Add(int64(m.countRequests(data)))
	m.bytes.Add(int64(len(data)))
}

func (m *trafficMeter) onResponses(data []byte) { m.bytes.Add(int64(len(data))) }

func (m *trafficMeter) reset() {
	m.connects.Store(0)
	m.requests.Store(0)
	m.bytes.Store(0)
}

// observer adapts a function to [io.Writer].
type observer func(data []byte)

func (o observer) Write(data []byte) (int, error) {
	o(data)
	return len(data), nil
}
