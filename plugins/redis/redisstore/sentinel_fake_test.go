package redisstore

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// fakeSentinel implements the commands that the backend sends to a Sentinel.
type fakeSentinel struct {
	mu          sync.Mutex
	primary     string
	subscribers []net.Conn
	queriers    []net.Conn // the connection of each query for the primary
}

// startFakeSentinel returns the address of a Sentinel that always names primary.
func startFakeSentinel(t *testing.T, primary string) string {
	s := &fakeSentinel{primary: primary}
	return testproxy.Serve(t, listenOnLoopback(t), s.serve).Addr()
}

func listenOnLoopback(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func fakeSentinelOptions(addrs ...string) options {
	return options{"addrs": addrs, "sentinelMaster": "main", "dialTimeout": "20s", "callTimeout": "20s"}
}

func (s *fakeSentinel) serve(_ *testproxy.Proxy, conn net.Conn) {
	in := bufio.NewReader(conn)
	for {
		var count int
		if _, err := fmt.Fscanf(in, "*%d\n", &count); err != nil {
			return
		}

		words := make([]string, count)
		for i := range words {
			if _, err := fmt.Fscanf(in, "$%d\n%s\n", new(int), &words[i]); err != nil {
				return
			}
		}
		s.respond(conn, strings.ToLower(strings.Join(words, " ")))
	}
}

func (s *fakeSentinel) respond(conn net.Conn, command string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	switch command {
	case "ping":
		fmt.Fprint(conn, "+PONG\r\n")
	case "sentinel get-master-addr-by-name main":
		s.queriers = append(s.queriers, conn)
		primaryHost, primaryPort, _ := net.SplitHostPort(s.primary)
		writeStrings(conn, primaryHost, primaryPort)
	case "subscribe +switch-master":
		s.subscribers = append(s.subscribers, conn)
		fmt.Fprint(conn, "*3\r\n$9\r\nsubscribe\r\n$14\r\n+switch-master\r\n:1\r\n")
	default:
		fmt.Fprint(conn, "-ERR unknown command\r\n")
	}
}

func writeStrings(w io.Writer, words ...string) {
	fmt.Fprintf(w, "*%d\r\n", len(words))
	for _, word := range words {
		fmt.Fprintf(w, "$%d\r\n%s\r\n", len(word), word)
	}
}

func (s *fakeSentinel) hasSubscriber() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.subscribers) > 0
}

// failOver names another primary, and announces it.
func (s *fakeSentinel) failOver(primary string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.primary = primary
	for _, conn := range s.subscribers {
		writeStrings(conn, "message", "+switch-master", "main addresses")
	}
}

// closeIdle closes all connections but those of subscribers, as the setting timeout does.
func (s *fakeSentinel) closeIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, conn := range s.queriers {
		conn.Close()
	}
	s.queriers = nil
}

func (s *fakeSentinel) wasQueried() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.queriers) > 0
}

// A load balancer first leads to a Sentinel whose primary then fails, and later to one that is up to date.
func TestOutdatedSentinelBehindOneAddress(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	former := testproxy.Start(t, server.addr(), nil)

	outdated := &fakeSentinel{primary: former.Addr()}
	var next atomic.Pointer[fakeSentinel]
	next.Store(outdated)
	balancer := testproxy.Serve(t, listenOnLoopback(t), func(p *testproxy.Proxy, conn net.Conn) { next.Load().serve(p, conn) })
	b := open(t, fakeSentinelOptions(balancer.Addr()))
	await.Until(t, "the backend subscribes", outdated.hasSubscriber)

	next.Store(&fakeSentinel{primary: server.addr()})
	former.SetUnreachable(true)
	awaitClaimsOn(t, b, server)
}

func TestSentinelFailoverDuringStart(t *testing.T) {
	t.Parallel()
	successor := startServer(t)
	unresponsive := testproxy.Serve(t, listenOnLoopback(t), func(_ *testproxy.Proxy, conn net.Conn) { _, _ = io.Copy(io.Discard, conn) })
	s := &fakeSentinel{primary: unresponsive.Addr()}
	addr := testproxy.Serve(t, listenOnLoopback(t), s.serve).Addr()

	var b *redisBackend
	started := make(chan error, 1)
	go func() {
		var err error
		b, _, err = configure(t, fakeSentinelOptions(addr))
		started <- err
	}()
	await.Until(t, "the backend subscribes", s.hasSubscriber)
	await.Until(t, "the backend dials the former primary", func() bool { return unresponsive.Accepted() > 0 })

	s.failOver(successor.addr())
	if err := <-started; err != nil {
		t.Fatalf("the start failed: %v", err)
	}
	defer b.Close(bg)
	wantClaimOn(t, b, successor)
}

// The first Sentinel wins the tie, although it names a dead address.
func TestStartWithOneSentinelWrongAndOneDown(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	wrong := startFakeSentinel(t, port.RefusingAddr(t))
	right := startFakeSentinel(t, server.addr())
	down := port.RefusingAddr(t)

	wantClaimOn(t, open(t, fakeSentinelOptions(wrong, right, down)), server)
}

// Without TLS, the driver detects a closed connection before it sends a query.
func TestSentinelClosesIdleTLSConnection(t *testing.T) {
	t.Parallel()
	ca, cert, key := certificates(t, "127.0.0.1")
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	listen := func() net.Listener {
		return tls.NewListener(listenOnLoopback(t), &tls.Config{Certificates: []tls.Certificate{pair}})
	}

	s := &fakeSentinel{primary: testproxy.StartOn(t, listen(), startServer(t).addr(), nil).Addr()}
	addr := testproxy.Serve(t, listen(), s.serve).Addr()
	b, log, err := configure(t, fakeSentinelOptions(addr).with(options{"caFile": ca}))
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close(bg)
	await.Until(t, "the backend subscribes", s.hasSubscriber)

	s.closeIdle()
	await.Until(t, "the backend queries the Sentinel again", func() bool {
		b.pools.sentinels.AwaitVote(bg)
		return s.wasQueried()
	})
	if strings.Contains(log.String(), "no Sentinel responds") {
		t.Errorf("the log has a warning, want none:\n%s", log)
	}
}
