package uicmd

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

const (
	getRequest = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"
	postHeader = "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\n"
)

func TestServeClosesAbandonedConnections(t *testing.T) {
	for name, c := range map[string]struct {
		request       string
		readsResponse bool
		closedWithin  time.Duration
	}{
		"idle":              {request: getRequest, readsResponse: true, closedWithin: 70 * time.Second},
		"incomplete header": {request: "GET / HTTP/1.1\r\n", closedWithin: 15 * time.Second},
		"missing body":      {request: postHeader, closedWithin: 6 * time.Minute},
		"unread response":   {request: getRequest, closedWithin: 6 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn := connect(t, func(http.ResponseWriter, *http.Request) {})
				send(t, conn, c.request)
				if c.readsResponse {
					wantOK(t, conn)
				}

				time.Sleep(c.closedWithin)
				_ = conn.SetReadDeadline(time.Now().Add(time.Second)) // fails if the pipe is closed
				if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
					t.Errorf("read after %v: error = %v, want EOF", c.closedWithin, err)
				}
			})
		})
	}
}

func TestServeKeepsConnectionsInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := connect(t, func(w http.ResponseWriter, r *http.Request) {
			_, err := io.ReadAll(r.Body)
			time.Sleep(2 * time.Minute) // twice the limit of an action on all jobs
			if err != nil || r.Context().Err() != nil {
				w.WriteHeader(http.StatusInternalServerError)
			}
		})

		for _, request := range []string{getRequest, postHeader + "why=x", getRequest} {
			send(t, conn, request)
			wantOK(t, conn)
			time.Sleep(time.Minute)
		}
	})
}

// connect serves handler until the test ends, and returns a connection to the server.
func connect(t *testing.T, handler http.HandlerFunc) net.Conn {
	client, server := net.Pipe()
	t.Cleanup(func() { client.Close() })

	listener := make(pipeListener, 1)
	listener <- server
	go func() {
		if err := Serve(t.Context(), listener, handler); err != nil {
			t.Errorf("Serve: %v", err)
		}
	}()
	t.Cleanup(func() { time.Sleep(time.Minute) }) // the fake clock must run until the server has shut down
	return client
}

func send(t *testing.T, conn net.Conn, request string) {
	t.Helper()
	if _, err := io.WriteString(conn, request); err != nil {
		t.Fatalf("send %q: %v", request, err)
	}
}

func wantOK(t *testing.T, conn net.Conn) {
	t.Helper()
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatalf("read the response: %v", err)
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		t.Errorf("status = %s, want 200", response.Status)
	}
}

// pipeListener accepts in-memory connections, whose deadlines follow the fake clock of synctest.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	conn, isOpen := <-l
	if !isOpen {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }
