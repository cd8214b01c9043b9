package backend_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// writePair writes a certificate with the given serial number, and its key, to files.
func writePair(t *testing.T, cert, key string, number int64) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	template := &x509.Certificate{SerialNumber: big.NewInt(number), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}

	for file, block := range map[string]*pem.Block{cert: {Type: "CERTIFICATE", Bytes: der}, key: {Type: "PRIVATE KEY", Bytes: keyDER}} {
		if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTLS(t *testing.T) {
	dir := t.TempDir()
	cert := filepath.Join(dir, "cert.pem")
	key := filepath.Join(dir, "key.pem")
	junk := filepath.Join(dir, "junk.pem")
	writePair(t, cert, key, 1)
	if err := os.WriteFile(junk, []byte("none"), 0o600); err != nil {
		t.Fatal(err)
	}
	large := filepath.Join(dir, "large.pem")
	if err := os.WriteFile(large, make([]byte, 32<<20+1), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		options map[string]any
		url     bool   // the URL's scheme implies TLS
		want    string // "tls", "" for no TLS, or a substring of the error
	}{
		{nil, false, ""},
		{nil, true, "tls"},
		{map[string]any{"tls": true}, false, "tls"},
		{map[string]any{"caFile": cert}, false, "tls"},
		{map[string]any{"certFile": cert, "keyFile": key}, false, "tls"},
		{map[string]any{"insecureSkipVerify": true}, true, "tls"},
		{map[string]any{"insecureSkipVerify": true}, false, "set tls"},
		{map[string]any{"keyFile": key}, true, "needs both"},
		{map[string]any{"certFile": cert}, true, "needs both"},
		{map[string]any{"certFile": junk, "keyFile": key}, true, "junk.pem"},
		{map[string]any{"caFile": junk}, true, "no certificate in PEM form"},
		{map[string]any{"caFile": large}, true, "larger than the limit of 32 MB"},
		{map[string]any{"certFile": cert, "keyFile": large}, true, "larger than the limit of 32 MB"},
		{map[string]any{"caFile": filepath.Join(dir, "none.pem")}, true, "no such file"},
	} {
		got, err := backend.TLS(config(t, c.options), c.url)
		switch c.want {
		case "", "tls":
			if err != nil || (got != nil) != (c.want == "tls") {
				t.Errorf("%v, url %v: %v, %v; want %q", c.options, c.url, got, err, c.want)
			}
		default:
			if !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v, url %v: %v; want %q", c.options, c.url, err, c.want)
			}
		}
	}

	// A renewed certificate is presented without a restart.
	secure, err := backend.TLS(config(t, map[string]any{"certFile": cert, "keyFile": key}), false)
	if err != nil {
		t.Fatal(err)
	}
	writePair(t, cert, key, 2)
	pair, err := secure.GetClientCertificate(nil)
	if err != nil {
		t.Fatal(err)
	}
	if n := pair.Leaf.SerialNumber.Int64(); n != 2 {
		t.Errorf("certificate %d is presented; want the renewed one, 2", n)
	}
}

func TestTLSFilesWrittenByPowerShell(t *testing.T) {
	cert := filepath.Join(t.TempDir(), "cert.pem")
	key := filepath.Join(t.TempDir(), "key.pem")
	writePair(t, cert, key, 1)

	for _, file := range []string{cert, key} {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		text := "\ufeff" + strings.ReplaceAll(string(content), "\n", "\r\n")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	options := map[string]any{"caFile": cert, "certFile": cert, "keyFile": key}
	if _, err := backend.TLS(config(t, options), true); err != nil {
		t.Errorf("TLS returned %v, want no error", err)
	}
}
