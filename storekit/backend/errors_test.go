package backend_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

var errUndone = errors.New("deadlock")

var errs = backend.Errors{
	Backend: "mydb",
	Sure:    func(err error) bool { return errors.Is(err, errUndone) },
	Hint: func(err error) string {
		if errors.Is(err, errUndone) {
			return "ask again"
		}
		return ""
	},
}

func TestClasses(t *testing.T) {
	dial := &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	for _, c := range []struct {
		err   error
		class error
		text  string
	}{
		{errUndone, store.ErrNotApplied, "not applied: mydb: claim: deadlock: ask again"},
		{dial, store.ErrNotApplied, "not applied: mydb: claim: dial: connect: connection refused: nothing listens there"},
		{&net.DNSError{Name: "h", Err: "no such host"}, store.ErrNotApplied, "can't be resolved"},
		{tls.RecordHeaderError{Msg: "no TLS", Conn: &net.TCPConn{}}, store.ErrNotApplied, "does not speak TLS"},
		// This error is received instead of a response.
		{tls.RecordHeaderError{Msg: "oversized record"}, store.ErrUnknown, "outcome unknown: mydb: claim: tls: oversized record"},
		{&tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}, store.ErrNotApplied, "caFile"},
		{&tls.CertificateVerificationError{Err: x509.HostnameError{Certificate: &x509.Certificate{}}}, store.ErrNotApplied, "another name"},
		{&tls.CertificateVerificationError{Err: x509.CertificateInvalidError{Reason: x509.Expired}}, store.ErrNotApplied, "not valid"},
		{io.EOF, store.ErrUnknown, "outcome unknown: mydb: claim: EOF: the server closed the connection"},
		{&net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}, store.ErrUnknown, "no answer in time"},
		{context.DeadlineExceeded, store.ErrUnknown, "no answer in time"},
		{context.Canceled, store.ErrUnknown, "outcome unknown: mydb: claim: context canceled"},
		{store.ErrStoreFormat, store.ErrNotApplied, store.ErrStoreFormat.Error()},
		{fmt.Errorf("%w: slot", store.ErrInvalid), store.ErrInvalid, "invalid request: slot"},
	} {
		err := errs.Call("claim", c.err)
		if !errors.Is(err, c.err) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%v becomes %v; want %q", c.err, err, c.text)
		}
		for _, class := range []error{store.ErrInvalid, store.ErrNotApplied, store.ErrUnknown} {
			if errors.Is(err, class) != (class == c.class) {
				t.Errorf("%v is classified as %v; want %v", c.err, err, c.class)
			}
		}
	}

	if errs.Call("claim", nil) != nil || errs.NotApplied("read", nil) != nil {
		t.Error("a nil error became non-nil")
	}
	if err := errs.NotApplied("read", io.EOF); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("a failed read is classified as %v", err)
	}
}

// The hint for a failed first connection suggests a wrong setting.
func TestConnect(t *testing.T) {
	for _, c := range []struct {
		err    error
		secure bool
		hint   string
	}{
		{io.EOF, false, "then set tls"},
		{io.EOF, true, "certFile"},
		{&net.OpError{Op: "remote error", Err: tls.AlertError(42)}, true, "certFile"},
		{os.ErrDeadlineExceeded, false, "then set tls"},
		{os.ErrDeadlineExceeded, true, "not speak TLS"},
		{&net.DNSError{Name: "h", IsTimeout: true}, false, "resolver"},
		{errUndone, false, "ask again"},
	} {
		if err := errs.Connect("connect to h:1", c.err, c.secure); !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), c.hint) {
			t.Errorf("%v, TLS %v: %v; want %q", c.err, c.secure, err, c.hint)
		}
	}
}

// Call recognizes the real errors of package tls for failed handshakes.
func TestFailedConnectionIsNotApplied(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config.ErrorLog = log.New(t.Output(), "", 0)
	server.StartTLS()
	defer server.Close()
	plain := httptest.NewServer(nil)
	defer plain.Close()

	for addr, hint := range map[string]string{
		server.Listener.Addr().String(): "caFile",
		plain.Listener.Addr().String():  "does not speak TLS",
		"127.0.0.1:1":                   "nothing listens",
	} {
		_, err := tls.Dial("tcp", addr, nil)
		if got := (backend.Errors{}).Call("claim", err); !errors.Is(got, store.ErrNotApplied) {
			t.Errorf("Call = %v, want ErrNotApplied", got)
		}
		if got := backend.Hint(err); !strings.Contains(got, hint) {
			t.Errorf("Hint(%v) = %q, want %q", err, got, hint)
		}
	}
}

func TestOlder(t *testing.T) {
	for _, c := range []struct {
		version, than string
		older, known  bool
	}{
		{"8.0.36-0ubuntu0.22.04.1", "8.0.36", false, true},
		{"8.0.35", "8.0.36", true, true},
		{"10.11.6-MariaDB", "10.6", false, true},
		{"9.9", "10.6", true, true},
		{"8.0-rc1", "8.0.0", false, true},
		{"v2.15.0-dev", "2.15.0", false, true},
		{"7", "7.0.1", true, true},
		{"", "1", false, false},
		{"a later build", "1", false, false},
	} {
		if older, known := backend.Older(c.version, c.than); older != c.older || known != c.known {
			t.Errorf("Older(%q, %q) = %v, %v; want %v, %v", c.version, c.than, older, known, c.older, c.known)
		}
	}
}
