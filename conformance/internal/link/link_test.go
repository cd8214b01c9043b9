package link_test

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/link"
)

// server records the lines that it receives, and responds to each with "re " and the line.
type server struct {
	l    net.Listener
	mu   sync.Mutex
	seen []string
	open int // connections

	first atomic.Pointer[net.Conn] // the first connection that was accepted
}

func (s *server) closeFirst() { (*s.first.Load()).Close() }

func (s *server) connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open
}

func (s *server) count(by int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open += by
}

func newServer(t *testing.T) *server {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &server{l: l}
	t.Cleanup(func() { l.Close() })

	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			s.first.CompareAndSwap(nil, &c)

			go func() {
				defer c.Close()
				s.count(1)
				defer s.count(-1)
				for lines := bufio.NewScanner(c); lines.Scan(); {
					s.mu.Lock()
					s.seen = append(s.seen, lines.Text())
					s.mu.Unlock()
					fmt.Fprintln(c, "re "+lines.Text())
				}
			}()
		}
	}()
	return s
}

func (s *server) received(line string) func() bool {
	return func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return slices.Contains(s.seen, line)
	}
}

func await(t *testing.T, what string, cond func() bool) {
	t.Helper()
	for end := time.Now().Add(10 * time.Second); !cond(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("condition not met within 10 s: %s", what)
		}
	}
}

func newProxy(t *testing.T) (*link.Proxy, *server) {
	s := newServer(t)
	p, err := link.New(s.l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	return p, s
}

func dial(t *testing.T, p *link.Proxy) (net.Conn, *bufio.Reader) {
	c, err := net.Dial("tcp", p.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(10 * time.Second))
	return c, bufio.NewReader(c)
}

func sendLine(t *testing.T, c net.Conn, line string) {
	t.Helper()
	if _, err := fmt.Fprintln(c, line); err != nil {
		t.Fatal(err)
	}
}

func wantLine(t *testing.T, r *bufio.Reader, want string) {
	t.Helper()
	if got, err := r.ReadString('\n'); got != want+"\n" {
		t.Fatalf("received %q, %v; want %q", got, err, want)
	}
}

func wantClosed(t *testing.T, r *bufio.Reader) {
	t.Helper()
	if got, err := r.ReadString('\n'); err == nil || len(got) > 0 {
		t.Fatalf("read %q, %v; want a closed connection", got, err)
	}
}

func TestForwardsWithAndWithoutDelay(t *testing.T) {
	p, _ := newProxy(t)
	c, r := dial(t, p)
	sendLine(t, c, "a")
	wantLine(t, r, "re a")

	p.Delay(30 * time.Millisecond)
	start := time.Now()
	sendLine(t, c, "b")
	wantLine(t, r, "re b")
	if took := time.Since(start); took < 60*time.Millisecond {
		t.Errorf("the round trip took %v; want 60 ms or more", took)
	}

	if got, want := p.Traffic(), (kit.Traffic{Delivered: int64(len("a\nb\n")), Answers: 2}); got != want {
		t.Errorf("traffic %+v, want %+v", got, want)
	}
	if n := p.Connections(); n != 1 {
		t.Errorf("the proxy has %d connections; want 1", n)
	}

	c.Close()
	await(t, "the proxy has no connections", func() bool { return p.Connections() == 0 })
}

// A check may need to drop a later response, such as the one to COMMIT.
func TestSwallowAfter(t *testing.T) {
	p, s := newProxy(t)
	c, r := dial(t, p)

	p.SwallowAfter(2)
	for _, line := range []string{"begin", "insert"} {
		sendLine(t, c, line)
		wantLine(t, r, "re "+line)
	}

	sendLine(t, c, "commit")
	await(t, "swallowed", func() bool { return p.Traffic().Swallowed == int64(len("re commit\n")) })
	if got := p.Traffic().Answers; got != 3 {
		t.Errorf("%d responses; want 3", got)
	}
	if !s.received("commit")() {
		t.Error("the server did not receive the commit")
	}

	p.Mend()
	wantClosed(t, r)
}

func TestSwallow(t *testing.T) {
	p, s := newProxy(t)
	c, r := dial(t, p)
	sendLine(t, c, "a")
	wantLine(t, r, "re a")

	p.Swallow()
	sendLine(t, c, "b")
	await(t, "swallowed", func() bool { return p.Traffic().Swallowed == int64(len("re b\n")) })
	if !s.received("b")() {
		t.Error("the server did not receive the request whose response was dropped")
	}

	p.Mend() // part of the stream was dropped
	wantClosed(t, r)
	c, r = dial(t, p)
	sendLine(t, c, "c")
	wantLine(t, r, "re c")
}

// A held request is delivered even after its sender has disconnected.
func TestHold(t *testing.T) {
	p, s := newProxy(t)
	c, r := dial(t, p)
	sendLine(t, c, "a")
	wantLine(t, r, "re a")

	p.Hold()
	sendLine(t, c, "b")
	await(t, "held", func() bool { return p.Traffic().Held == int64(len("b\n")) })
	c.Close()
	time.Sleep(10 * time.Millisecond) // time for a wrongly forwarded request to arrive
	if s.received("b")() {
		t.Fatal("the server received a held request")
	}

	p.Mend()
	await(t, "the server receives the held request", s.received("b"))
	await(t, "the proxy has no connections", func() bool { return p.Connections() == 0 })
}

func TestCut(t *testing.T) {
	p, _ := newProxy(t)
	c, r := dial(t, p)
	sendLine(t, c, "a")
	wantLine(t, r, "re a")

	p.Cut()
	wantClosed(t, r)
	c, r = dial(t, p)
	wantClosed(t, r)
	c.Close()

	p.Mend()
	c, r = dial(t, p)
	sendLine(t, c, "b")
	wantLine(t, r, "re b")
}

// The server does not see the client's disconnect until Mend.
func TestStrand(t *testing.T) {
	p, s := newProxy(t)
	c, r := dial(t, p)
	sendLine(t, c, "a")
	wantLine(t, r, "re a")

	p.Strand()
	wantClosed(t, r)
	c, r = dial(t, p)
	sendLine(t, c, "b")
	wantLine(t, r, "re b")
	if n, serverConns := p.Connections(), s.connections(); n != 1 || serverConns != 2 {
		t.Errorf("the client has %d connections, and the server %d; want 1 and 2", n, serverConns)
	}

	p.Mend()
	await(t, "the server has one connection", func() bool { return s.connections() == 1 })
	sendLine(t, c, "c")
	wantLine(t, r, "re c")
}

// A silenced connection delivers nothing, and stays open until Mend even if the server closes it.
func TestSilence(t *testing.T) {
	p, s := newProxy(t)
	silent, silentReader := dial(t, p)
	sendLine(t, silent, "a")
	wantLine(t, silentReader, "re a")

	p.Silence()
	sendLine(t, silent, "dropped")
	c, r := dial(t, p)
	sendLine(t, c, "b")
	wantLine(t, r, "re b")

	s.closeFirst()
	await(t, "the server has one connection", func() bool { return s.connections() == 1 })
	_ = silent.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	if got, err := silentReader.ReadString('\n'); got != "" || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read %q, %v from the silent connection; want a timeout", got, err)
	}

	p.Mend()
	await(t, "Mend has closed the silent connection", func() bool { return p.Connections() == 1 })
	sendLine(t, c, "c")
	wantLine(t, r, "re c")
	if s.received("dropped")() {
		t.Error("the server received a request from the silent connection")
	}
}

// Data sent during a stall arrives after Mend, even if the sender has since disconnected, or
// connected only during the stall.
func TestStall(t *testing.T) {
	p, s := newProxy(t)
	c, r := dial(t, p)
	sendLine(t, c, "one")
	wantLine(t, r, "re one")

	p.Stall()
	p.Stall() // Stall is idempotent
	sendLine(t, c, "two")
	left, _ := dial(t, p)
	sendLine(t, left, "left")
	left.Close()

	_ = c.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	if got, err := r.ReadString('\n'); err == nil {
		t.Errorf("read %q through the stalled proxy, want nothing", got)
	}
	if s.received("two")() || s.received("left")() {
		t.Error("the server received a line through the stalled proxy")
	}

	_ = c.SetReadDeadline(time.Now().Add(10 * time.Second))
	p.Mend()
	wantLine(t, r, "re two")
	await(t, "the server receives the line from the disconnected client", s.received("left"))

	// Close does not wait for the end of a stall.
	p.Stall()
	if err := p.Close(); err != nil {
		t.Error(err)
	}
	wantClosed(t, r)
}

func TestServerGone(t *testing.T) {
	p, s := newProxy(t)
	s.l.Close()
	_, r := dial(t, p)
	wantClosed(t, r)

	if err := p.Close(); err != nil {
		t.Error(err)
	}
	if _, err := net.Dial("tcp", p.Addr()); err == nil {
		t.Error("a closed proxy accepts connections")
	}
}
