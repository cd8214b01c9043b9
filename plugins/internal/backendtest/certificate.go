package backendtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// SelfSigned returns a PEM-encoded self-signed certificate and its key. The certificate is valid
// for both server and client authentication at 127.0.0.1.
func SelfSigned(t testing.TB, name string) (cert, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	template := &x509.Certificate{
		SerialNumber:          big.NewInt(time.Now().UnixNano()),
		Subject:               pkix.Name{CommonName: name},
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(time.Hour),
		IPAddresses:           []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}

	der, err1 := x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private)
	secret, err2 := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}

	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}))
}

// SelfSignedFiles writes a pair from SelfSigned to NAME.pem and NAME.key in dir, overwriting
// existing files.
func SelfSignedFiles(t testing.TB, dir, name string) (certFile, keyFile string) {
	t.Helper()
	cert, key := SelfSigned(t, name)
	certFile = filepath.Join(dir, name+".pem")
	keyFile = filepath.Join(dir, name+".key")

	certErr := os.WriteFile(certFile, []byte(cert), 0o600)
	keyErr := os.WriteFile(keyFile, []byte(key), 0o600)
	if err := errors.Join(certErr, keyErr); err != nil {
		t.Fatal(err)
	}
	return certFile, keyFile
}

// RereadsCA checks that a backend follows a replaced CA file without a restart. caFile must hold
// the server's authority, and connect must make the configured backend use a new connection.
func RereadsCA(t testing.TB, caFile string, connect func() error) {
	t.Helper()
	right, err := os.ReadFile(caFile)
	if err != nil {
		t.Fatal(err)
	}

	file := Secret{t: t, path: caFile}
	other, _ := SelfSigned(t, "another authority")
	file.Change(other)
	await.Until(t, "a connection that fails with another authority in the CA file", func() bool {
		err := connect()
		return err != nil && strings.Contains(err.Error(), "unknown authority")
	})

	file.Change(string(right))
	await.Until(t, "a connection with the server's authority in the CA file", func() bool { return connect() == nil })
}
