package link

import (
	"io"
	"net"
	"time"
)

// pair is a plugin's connection and the corresponding connection to the store. Proxy.mu guards all
// fields except client and server.
type pair struct {
	client, server  net.Conn
	held            []byte // request bytes buffered by Hold
	droppedResponse bool   // part of a response was dropped
	silenced        bool   // requests are dropped too, and the client does not see the store's close
	awaitsResponse  bool   // the client has sent data since the store last did
	spared          bool   // the current response is forwarded despite SwallowAfter
}

// chunk is the data of one Read and the time at which to forward it.
type chunk struct {
	b   []byte
	due time.Time
}

// pump copies data in one direction. filter decides whether and when each chunk is forwarded.
func (p *Proxy) pump(c *pair, from, to net.Conn, filter func(*pair, []byte) (bool, time.Duration)) {
	chunks := make(chan chunk, 256)
	p.wg.Go(func() {
		defer p.onSideClosed(c, from) // propagate the close only after all earlier data
		defer p.waitWhileStalled()
		for next := range chunks {
			time.Sleep(time.Until(next.due))
			p.waitWhileStalled()
			if _, err := to.Write(next.b); err != nil {
				p.onSideClosed(c, to)
			}
		}
	})

	defer close(chunks)
	buf := make([]byte, 64<<10)
	for {
		n, err := from.Read(buf)
		if n > 0 {
			b := append([]byte(nil), buf[:n]...)
			if pass, delay := filter(c, b); pass {
				chunks <- chunk{b: b, due: time.Now().Add(delay)}
			}
		}
		if err != nil {
			return
		}
	}
}

// deliverTimeout limits the wait for the store's responses to a held request.
const deliverTimeout = 5 * time.Second

// deliver sends the held bytes to the store and discards the responses. It closes the connection
// when the store does, or after deliverTimeout.
func (c *pair) deliver(held []byte) {
	defer c.server.Close()
	_ = c.server.SetDeadline(time.Now().Add(deliverTimeout))
	if _, err := c.server.Write(held); err != nil {
		return
	}

	if tcp, ok := c.server.(*net.TCPConn); ok {
		_ = tcp.CloseWrite()
	}
	_, _ = io.Copy(io.Discard, c.server)
}
