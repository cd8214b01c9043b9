//go:build !linux

package port

import (
	"net"
	"testing"
)

// reserve only finds a free port, because other systems do not let a server share a bound one.
func reserve(testing.TB) (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	return l.Addr().(*net.TCPAddr).Port, l.Close()
}
