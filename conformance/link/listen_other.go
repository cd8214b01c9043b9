//go:build !linux

package link

import (
	"errors"
	"net"
)

// listen listens on a free port of the loopback interface.
func listen() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }

// setListening is unsupported, because only Linux lets a socket stop listening and keep its port.
func setListening(net.Listener, bool) error { return errors.ErrUnsupported }
