//go:build !linux

package link

import (
	"errors"
	"net"
	"sync/atomic"
)

var errRefusing = errors.New("the listener is refusing connections")

// reopeningListener refuses connections by closing its socket, because only Linux lets a socket
// stop listening and keep its port. If another process takes the port in the meantime, the listener
// cannot reopen.
//
// Accept and Addr are safe for concurrent use. Proxy.mu serializes Close and setListening.
type reopeningListener struct {
	socket atomic.Pointer[net.TCPListener] // the latest socket, which is closed during a refusal
	closed atomic.Bool                     // Close was called
}

// listen listens on a free port of the loopback interface.
func listen() (net.Listener, error) {
	l := new(reopeningListener)
	if err := l.open("127.0.0.1:0"); err != nil {
		return nil, err
	}
	return l, nil
}

// setListening makes a listener that listen returned accept or refuse connections.
func setListening(listener net.Listener, on bool) error {
	l := listener.(*reopeningListener)
	switch {
	case l.closed.Load():
		return net.ErrClosed
	case on:
		return l.open(l.Addr().String())
	default:
		return l.closeSocket()
	}
}

func (l *reopeningListener) open(addr string) error {
	socket, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	l.socket.Store(socket.(*net.TCPListener))
	return nil
}

// closeSocket closes the socket, unless a refusal has already closed it.
func (l *reopeningListener) closeSocket() error {
	err := l.socket.Load().Close()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// Accept returns net.ErrClosed only after Close, because that error ends the proxy's accept loop.
func (l *reopeningListener) Accept() (net.Conn, error) {
	conn, err := l.socket.Load().Accept()
	if errors.Is(err, net.ErrClosed) && !l.closed.Load() {
		return nil, errRefusing
	}
	return conn, err
}

func (l *reopeningListener) Addr() net.Addr { return l.socket.Load().Addr() }

func (l *reopeningListener) Close() error {
	l.closed.Store(true)
	return l.closeSocket()
}
