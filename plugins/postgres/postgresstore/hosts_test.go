package postgresstore

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// silentHost returns an address that accepts connections but never responds.
func silentHost(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

// certificateHost returns an address that only negotiates TLS, and counts the clients that present a
// certificate.
func certificateHost(t *testing.T, pair tls.Certificate, presented *atomic.Int32) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })

	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			io.CopyN(io.Discard, conn, 8) // the request for TLS
			io.WriteString(conn, "S")     // accepts it
			cfg := &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert}
			if err := tls.Server(conn, cfg).Handshake(); err == nil {
				presented.Add(1)
			}
			conn.Close()
		}
	}()
	return l.Addr().String()
}

// Without the certificate, no host would respond, and a second primary would go unnoticed.
func TestSurveyPresentsTheClientCertificate(t *testing.T) {
	certFile, keyFile := backendtest.SelfSignedFiles(t, t.TempDir(), "a test")
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		t.Fatal(err)
	}

	var first, second atomic.Int32
	surveyHosts(t.Context(), settings{
		url:     "postgres://app@" + certificateHost(t, pair, &first) + "," + certificateHost(t, pair, &second) + "/app",
		sslMode: "require", sslCert: certFile, sslKey: keyFile, connectTimeout: time.Minute,
	})
	if first.Load() == 0 || second.Load() == 0 {
		t.Errorf("the hosts received the certificate %d and %d times, want both to receive it", first.Load(), second.Load())
	}
}

// Each host has its own connect timeout, so startup gets past a dead host.
func TestDeadHostFirst(t *testing.T) {
	set := testSettings(t)
	dead := silentHost(t)
	set.connectTimeout = 3 * time.Second // enough for the live one on a busy machine
	deadFirst := set.withURL(t, func(u *url.URL) { u.Host = dead + "," + u.Host })
	if err := tryOpen(t, deadFirst); err != nil {
		t.Errorf("with a dead host before the live one: %v", err)
	}

	set.connectTimeout = 100 * time.Millisecond
	err := tryOpen(t, set.withURL(t, func(u *url.URL) { u.Host = dead + "," + silentHost(t) }))
	if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "no host responded in time") {
		t.Errorf("with dead hosts only: %v", err)
	}
}
