package bench

import (
	"bytes"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// network is a TCP proxy that adds a distance, and can have one outage.
type network struct {
	addr     string // where clients connect
	distance time.Duration

	hasOutageStarted, hasOutageEnded atomic.Bool
}

// startNetwork forwards connections to the address target until the test ends.
func startNetwork(t *testing.T, target string, distance time.Duration) *network {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { listener.Close() })

	n := &network{addr: listener.Addr().String(), distance: distance}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go n.forward(client, target)
		}
	}()
	return n
}

// interrupt simulates a failover that takes d. The connections from before its end stay open and silent.
func (n *network) interrupt(d time.Duration) {
	n.hasOutageStarted.Store(true)
	time.Sleep(d)
	n.hasOutageEnded.Store(true)
}

func (n *network) forward(client net.Conn, target string) {
	defer client.Close()
	isNew := n.hasOutageEnded.Load()
	isSilent := func() bool { return n.hasOutageStarted.Load() && !isNew }

	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer server.Close()

	go func() {
		n.deliver(client, server, isSilent)
		if !isSilent() {
			client.Close()
		}
	}()
	n.deliver(server, client, isSilent)
}

// deliver copies one direction until its end, with half the distance. It keeps reading while data is delayed,
// so that the distance does not limit the throughput.
func (n *network) deliver(to io.Writer, from io.Reader, isSilent func() bool) {
	type packet struct {
		data    []byte
		arrival time.Time
	}

	inFlight := make(chan packet, 1000)
	go func() {
		defer close(inFlight)
		io.Copy(observer(func(data []byte) { inFlight <- packet{bytes.Clone(data), time.Now().Add(n.distance / 2)} }), from)
	}()

	for p := range inFlight {
		time.Sleep(time.Until(p.arrival))
		if !isSilent() {
			to.Write(p.data) // after an error, the other direction ends too
		}
	}
}
