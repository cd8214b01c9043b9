package link

import (
	"context"
	"fmt"
	"net"
	"syscall"
)

// listen listens on a free port of the loopback interface. It reserves the port with another socket
// and then binds to the port by number, because Linux releases an automatically chosen port when
// its socket stops listening.
func listen() (net.Listener, error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer syscall.Close(fd)

	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		return nil, err
	}
	if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return nil, err
	}
	addr, err := syscall.Getsockname(fd)
	if err != nil {
		return nil, err
	}

	var config net.ListenConfig
	config.SetMultipathTCP(false) // setListening relies on the behaviour of plain TCP sockets
	port := addr.(*syscall.SockaddrInet4).Port
	return config.Listen(context.Background(), "tcp4", fmt.Sprintf("127.0.0.1:%d", port))
}

// setListening makes l accept or refuse connections. The socket stays bound, and SO_REUSEADDR is off
// while the socket refuses, so that no other process can take the port.
func setListening(l net.Listener, on bool) error {
	raw, err := l.(*net.TCPListener).SyscallConn()
	if err != nil {
		return err
	}

	reuse := 0
	change := func(fd int) error { return syscall.Shutdown(fd, syscall.SHUT_RD) }
	if on {
		reuse = 1
		change = func(fd int) error { return syscall.Listen(fd, syscall.SOMAXCONN) }
	}

	controlErr := raw.Control(func(fd uintptr) {
		err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, reuse)
		if err == nil {
			err = change(int(fd))
		}
	})
	if controlErr != nil {
		return controlErr
	}
	return err
}
