package natsstore

import (
	"fmt"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestTLS(t *testing.T) {
	dir := t.TempDir()
	cert, key := backendtest.SelfSignedFiles(t, dir, "server")
	otherCert, otherKey := backendtest.SelfSignedFiles(t, dir, "other")

	start := func(settings string) string {
		return asTLS(ownServer(t, tlsConfig(cert, key, settings)+"jetstream: enabled").url)
	}
	plainURL := ownServer(t, "jetstream: enabled").url
	url := start("")
	mutualURL := start(fmt.Sprintf("verify: true, ca_file: %q", cert))
	firstURL := start("handshake_first: true")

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
	oldCert, oldKey := backendtest.SelfSigned(t, "old")
	newCert, newKey := backendtest.SelfSigned(t, "renewed")
	clientCert, clientKey := backendtest.NewSecret(t, oldCert), backendtest.NewSecret(t, oldKey)
	trusted := backendtest.NewSecret(t, oldCert+newCert)

	s := ownServer(t, tlsConfig(cert, key, fmt.Sprintf("verify: true, ca_file: %q", pathOf(trusted)))+"jetstream: enabled")
	b := open(t, map[string]any{"url": asTLS(s.url), "caFile": cert, "certFile": pathOf(clientCert), "keyFile": pathOf(clientKey)})

	clientCert.Change(newCert)
	clientKey.Change(newKey)
	awaitReconnect(t, b, func() {
		if err := b.link.conn.ForceReconnect(); err != nil {
			t.Fatal(err)
		}
	})

	id, err := b.link.conn.GetClientID()
	if err != nil {
		t.Fatal(err)
	}
	var connz any
	s.monitor(t, fmt.Sprint("connz?auth=true&cid=", id), &connz)
	if !strings.Contains(fmt.Sprint(connz), "CN=renewed") {
		t.Errorf("the connection after the renewal is %v; want the subject CN=renewed", connz)
	}
}

func pathOf(s backendtest.Secret) string { return strings.TrimPrefix(s.Option(), "@") }

// tlsConfig returns the line of a server's configuration that enables TLS, with further settings.
func tlsConfig(certFile, keyFile, settings string) string {
	return fmt.Sprintf("tls: {cert_file: %q, key_file: %q, timeout: 5, %s}\n", certFile, keyFile, settings)
}

// asTLS replaces the scheme of a URL by tls.
func asTLS(url string) string {
	_, host, _ := strings.Cut(url, "://")
	return "tls://" + host
}
