// Package link is a TCP proxy that breaks the connection between a plugin and its store
// on purpose, and counts what it did: a lost answer is one of which it is known
// that the request went through and that the answer was thrown away.
//
// It is our own and not a library's because the faults that matter here need what
// general proxies lack: requests that are kept back and still arrive after whoever
// sent them has given up, all connections at once, and counts to check a fault by.
package link

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
)

// Proxy is a [kit.Link] over TCP. Close it after use.
type Proxy struct {
	target string
	l      net.Listener
	wg     sync.WaitGroup

	mu       sync.Mutex
	mode     mode
	delay    time.Duration
	passes   chan struct{} // closed, unless all is stalled
	spare    int           // answers that go through before others are swallowed
	traffic  kit.Traffic
	pairs    map[*pair]bool
	stranded map[*pair]bool // of which only the store's side is left
	closed   bool
}

type mode uint8

const (
	whole mode = iota
	swallow
	hold
	cut
)

// New starts a proxy on a free port of the loopback interface.
func New(target string) (*Proxy, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("a proxy to %s: %w", target, err)
	}
	p := &Proxy{target: target, l: l, pairs: map[*pair]bool{}, stranded: map[*pair]bool{}, passes: make(chan struct{})}
	close(p.passes)
	p.wg.Go(p.accept)
	return p, nil
}

// Addr is where the store is to be reached over the proxy.
func (p *Proxy) Addr() string { return p.l.Addr().String() }

// Close ends all connections and waits until nothing of the proxy runs.
func (p *Proxy) Close() error {
	p.mu.Lock()
	var err error
	if !p.closed {
		p.closed = true
		err = p.l.Close()
	}
	p.mu.Unlock()
	p.Cut()
	p.wg.Wait()
	return err
}

// Stall lets nothing pass until Mend, as when a cable is pulled: connections stay open, new
// ones wait, and what was sent meanwhile arrives then, as TCP would send it again.
func (p *Proxy) Stall() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.turn(whole, 0)
	p.passes = make(chan struct{})
}

// stalled waits until anything passes.
func (p *Proxy) stalled() {
	p.mu.Lock()
	passes := p.passes
	p.mu.Unlock()
	<-passes
}

// turn replaces the fault that holds by another. p.mu is held.
func (p *Proxy) turn(m mode, delay time.Duration) {
	p.mode, p.delay = m, delay
	select {
	case <-p.passes:
	default:
		close(p.passes)
	}
}

// Swallow throws the store's answers away.
func (p *Proxy) Swallow() { p.SwallowAfter(0) }

// SwallowAfter lets so many answers through, and throws all later ones away.
func (p *Proxy) SwallowAfter(answers int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.turn(swallow, 0)
	p.spare = answers
	for c := range p.pairs {
		c.spared = false
	}
}

// Hold keeps requests back until Mend.
func (p *Proxy) Hold() { p.set(hold, 0) }

// Delay lets everything take that much longer, each way.
func (p *Proxy) Delay(d time.Duration) { p.set(whole, d) }

func (p *Proxy) set(m mode, delay time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.turn(m, delay)
}

// Cut ends all connections and refuses new ones.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.turn(cut, 0)
	for c := range p.pairs {
		p.end(c)
	}
	p.endStranded()
}

// Strand ends the client's side of all connections. What the store says on its side is
// thrown away.
func (p *Proxy) Strand() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.turn(whole, 0)
	for c := range p.pairs {
		delete(p.pairs, c)
		p.stranded[c], c.holed = true, true
		c.client.Close()
	}
}

// Mend makes the link whole, and delivers what was held.
func (p *Proxy) Mend() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.turn(whole, 0)
	p.endStranded()
	for c := range p.pairs {
		switch {
		case len(c.held) > 0:
			p.traffic.Delivered += int64(len(c.held))
			delete(p.pairs, c) // it is no connection of the client's any more
			c.client.Close()
			held := c.held
			c.held = nil
			p.wg.Go(func() { c.deliver(held) })
		case c.holed:
			p.end(c)
		}
	}
}

// Traffic says what went over the proxy.
func (p *Proxy) Traffic() kit.Traffic {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.traffic
}

// Connections is how many there are, without those that are stranded.
func (p *Proxy) Connections() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.pairs)
}

func (p *Proxy) endStranded() {
	for c := range p.stranded {
		p.end(c)
	}
}

func (p *Proxy) end(c *pair) {
	delete(p.pairs, c)
	delete(p.stranded, c)
	c.client.Close()
	c.server.Close()
}

func (p *Proxy) accept() {
	for {
		client, err := p.l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil {
			p.wg.Go(func() { p.connect(client) })
		}
	}
}

const dialTimeout = 5 * time.Second

func (p *Proxy) connect(client net.Conn) {
	p.stalled()
	if p.refuses() {
		client.Close()
		return
	}
	server, err := net.DialTimeout("tcp", p.target, dialTimeout)
	if err != nil {
		client.Close()
		return
	}
	c := &pair{client: client, server: server}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.mode == cut { // meanwhile
		p.end(c)
		return
	}
	p.pairs[c] = true
	p.wg.Go(func() { p.pump(c, c.client, c.server, p.request) })
	p.wg.Go(func() { p.pump(c, c.server, c.client, p.answer) })
}

func (p *Proxy) refuses() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closed || p.mode == cut
}

// request decides what becomes of a piece of a request: it is passed on after a
// delay, or not.
func (p *Proxy) request(c *pair, b []byte) (pass bool, delay time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mode == hold || len(c.held) > 0 { // what comes after what is held waits too
		c.held = append(c.held, b...)
		p.traffic.Held += int64(len(b))
		return false, 0
	}
	p.traffic.Delivered += int64(len(b))
	c.asked = true
	return true, p.delay
}

// answer is request for the other way.
func (p *Proxy) answer(c *pair, b []byte) (pass bool, delay time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.asked { // what the store says until it is asked again is one answer
		c.asked = false
		p.traffic.Answers++
		if c.spared = p.mode == swallow && p.spare > 0; c.spared {
			p.spare--
		}
	}
	if p.mode == swallow && !c.spared || c.holed {
		c.holed = true
		p.traffic.Swallowed += int64(len(b))
		return false, 0
	}
	return true, p.delay
}

// ended says that one side of a connection is gone. What is held is still to be
// delivered, and the client's side of one that is stranded is gone on purpose.
func (p *Proxy) ended(c *pair, side net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(c.held) == 0 && p.pairs[c] || p.stranded[c] && side == c.server {
		p.end(c)
	}
}
