package backend

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestConnectReportsClosedConnectionAsAway(t *testing.T) {
	reset := &net.OpError{Op: "read", Err: syscall.ECONNRESET}
	alert := &net.OpError{Op: "remote error", Err: errors.New("tls: certificate required")}
	for _, test := range []struct {
		err         error
		unavailable bool
	}{
		{io.EOF, true},
		{fmt.Errorf("read greeting: %w", io.ErrUnexpectedEOF), true},
		{reset, true},
		{&net.OpError{Op: "write", Err: syscall.EPIPE}, true},
		{errors.New("wrong password"), false},
		{alert, false},
		{errors.Join(alert, io.EOF), false},
		{errors.Join(&tls.CertificateVerificationError{Err: errors.New("expired")}, io.EOF), false},
	} {
		err := Errors{Backend: "test"}.Connect("connect", test.err, true)
		if errors.Is(err, store.ErrUnavailable) != test.unavailable || !errors.Is(err, store.ErrNotApplied) {
			t.Errorf("Connect(%q) = %q; want ErrNotApplied, and ErrUnavailable: %v", test.err, err, test.unavailable)
		}
	}
}
