package backend

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
)

// NotSent reports whether an error is of a connection that did not come up, so that nothing
// can have been sent.
func NotSent(err error) bool {
	var dns *net.DNSError
	var network *net.OpError
	var header tls.RecordHeaderError
	var certificate *tls.CertificateVerificationError
	return errors.As(err, &dns) || errors.As(err, &network) && network.Op == "dial" || errors.As(err, &certificate) ||
		errors.As(err, &header) && header.Conn != nil // of the first record; a later one may be the answer
}

const (
	closed = "the server closed the connection; it may have been stopped, or have as many connections as it takes"
	late   = "no answer in time; the server is busy, stopped or out of reach"
)

// Hint says what an error of the network or of TLS means for whoever runs the service, and
// what to do; it is "" for others.
func Hint(err error) string {
	var dns *net.DNSError
	var header tls.RecordHeaderError
	var authority x509.UnknownAuthorityError
	var host x509.HostnameError
	var certificate *tls.CertificateVerificationError
	var network net.Error
	switch {
	case errors.As(err, &dns):
		return "the host's name can't be resolved here; check it, and the resolver"
	case errors.As(err, &header) && header.Conn != nil:
		return "the server does not speak TLS on this port; name its TLS port, or leave TLS out"
	case errors.As(err, &authority):
		return "the server's certificate is signed by nobody known here; name the signer's certificate by caFile"
	case errors.As(err, &host):
		return "the server's certificate is for another name; name the server as the certificate does"
	case errors.As(err, &certificate):
		return "the server's certificate is not valid"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "nothing listens there; check host and port, and that the server runs"
	case ConnectionClosed(err):
		return closed
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded), errors.As(err, &network) && network.Timeout():
		return late
	}
	return ""
}

// ConnectHint is [Hint] for a first connection, where a wrong setting is likelier than a
// fault. secure says that TLS was spoken.
func ConnectHint(err error, secure bool) string {
	var network *net.OpError
	switch hint := Hint(err); {
	case hint == closed && secure, errors.As(err, &network) && network.Op == "remote error":
		return "the server ended the TLS handshake: does it want a client's certificate, or another one (certFile and keyFile), or has it as many connections as it takes?"
	case hint == closed:
		return "the server closed the connection at the first word; it may speak TLS (then set tls), have as many connections as it takes, or stand in a container and listen on that one's 127.0.0.1 only"
	case hint == late && secure:
		return late + ", or it does not speak TLS on this port"
	case hint == late:
		return late + ", or it speaks TLS (then set tls)"
	default:
		return hint
	}
}

// ConnectionClosed reports whether err means that the peer closed or reset the connection
// without giving a reason. A proxy does this while the server behind it is starting, so a
// backend that gets such an error from its first connection returns store.ErrAway, as
// [Errors.Connect] does.
// A TLS alert or a rejected certificate is a reason, and ConnectionClosed reports false
// even if the connection was closed afterwards.
func ConnectionClosed(err error) bool {
	var network *net.OpError
	var certificate *tls.CertificateVerificationError
	if errors.As(err, &network) && network.Op == "remote error" || errors.As(err, &certificate) {
		return false
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.ECONNABORTED) || errors.Is(err, syscall.EPIPE)
}
