package natsstore

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestTLS(t *testing.T) {
	dir := t.TempDir()
	cert, key := backendtest.SelfSignedFiles(t, dir, "server")
	otherCert, otherKey := backendtest.SelfSignedFiles(t, dir, "other")
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}

	pool := x509.NewCertPool()
	b, err := os.ReadFile(cert)
	if err != nil || !pool.AppendCertsFromPEM(b) {
		t.Fatal(err)
	}

	secure := &tls.Config{Certificates: []tls.Certificate{pair}}
	mutual := &tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert}
	plainURL := ownServer(t, &server.Options{JetStream: true}).ClientURL()
	url := ownServer(t, &server.Options{JetStream: true, TLS: true, TLSConfig: secure, TLSTimeout: 5}).ClientURL()
	mutualURL := ownServer(t, &server.Options{JetStream: true, TLS: true, TLSConfig: mutual, TLSTimeout: 5, TLSVerify: true}).ClientURL()
	firstURL := ownServer(t, &server.Options{JetStream: true, TLS: true, TLSConfig: secure, TLSTimeout: 5, TLSHandshakeFirst: true}).ClientURL()
	url = asTLS(url)
	mutualURL = asTLS(mutualURL)
	firstURL = asTLS(firstURL)

	for name, o := range map[string]map[string]any{
		"authority":      {"url": url, "caFile": cert},
		"plain url":      {"url": strings.Replace(url, "tls://", "nats://", 1), "caFile": cert},
		"not verified":   {"url": url, "insecureSkipVerify": true},
		"client's":       {"url": mutualURL, "caFile": cert, "certFile": cert, "keyFile": key},
		"handshakeFirst": {"url": firstURL, "caFile": cert, "tlsFirst": true},
	} {
		t.Run(name, func(t *testing.T) {
			b := open(t, o)
			mustClaim(t, b, claimOf(name, noon), store.VerdictWon)
			d, _ := b.Describe(t.Context())
			warned := strings.Contains(strings.Join(d.Warnings, " "), "insecureSkipVerify")
			if want := name == "not verified"; warned != want {
				t.Errorf("Warnings = %q; want one about insecureSkipVerify: %v", d.Warnings, want)
			}

			verified := "yes"
			if name == "not verified" {
				verified = "no"
			}
			backendtest.DescribesSecurity(t, b, "TLS", verified)
		})
	}
	backendtest.DescribesSecurity(t, open(t, map[string]any{"url": plainURL}), "no TLS", "no")

	for name, c := range map[string]struct {
		o    map[string]any
		want string
	}{
		"unknown authority": {map[string]any{"url": url}, "caFile"},
		"other authority":   {map[string]any{"url": url, "caFile": otherCert}, "caFile"},
		"other client":      {map[string]any{"url": mutualURL, "caFile": cert, "certFile": otherCert, "keyFile": otherKey}, "certFile"},
		"no client":         {map[string]any{"url": mutualURL, "caFile": cert}, "certFile"},
		"no TLS there":      {map[string]any{"url": plainURL, "tls": true}, "does not support TLS"},
	} {
		t.Run(name, func(t *testing.T) { refusedWith(t, c.o, store.ErrNotApplied, c.want) })
	}
}

// TestRenewedCertificate checks that the next connection presents a client certificate that was
// renewed at run time.
func TestRenewedCertificate(t *testing.T) {
	dir := t.TempDir()
	cert, key := backendtest.SelfSignedFiles(t, dir, "server")
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}

	shown := make(chan string, 10) // certificates that the client presented
	secure := &tls.Config{
		Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert,
		VerifyPeerCertificate: func(raw [][]byte, _ [][]*x509.Certificate) error {
			shown <- string(raw[0])
			return nil
		},
	}

	url := asTLS(ownServer(t, &server.Options{JetStream: true, TLS: true, TLSConfig: secure, TLSTimeout: 5}).ClientURL())
	clientCert, clientKey := backendtest.SelfSignedFiles(t, dir, "client")
	b := open(t, map[string]any{"url": url, "caFile": cert, "certFile": clientCert, "keyFile": clientKey})
	first := <-shown

	backendtest.SelfSignedFiles(t, dir, "client")
	awaitReconnect(t, b, func() {
		if err := b.link.conn.ForceReconnect(); err != nil {
			t.Fatal(err)
		}
	})
	if <-shown == first {
		t.Error("the client presented the old certificate after the renewal")
	}
}

// asTLS replaces the scheme of a URL by tls.
func asTLS(url string) string {
	_, host, _ := strings.Cut(url, "://")
	return "tls://" + host
}
