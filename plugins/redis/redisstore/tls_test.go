package redisstore

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// certificates writes a CA certificate, and a certificate and key for host that both servers and
// clients can use.
func certificates(t testing.TB, host string) (ca, cert, key string) {
	t.Helper()
	dir := t.TempDir()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(name, kind string, der []byte) string {
		path := filepath.Join(dir, name)
		check(os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
		return path
	}

	signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(err)
	root := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test signer"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, root, root, signer.Public(), signer)
	check(err)
	ca = write("ca.pem", "CERTIFICATE", der)

	own, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(err)
	leaf := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "test"},
		NotBefore: root.NotBefore, NotAfter: root.NotAfter, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if ip := net.ParseIP(host); ip != nil {
		leaf.IPAddresses = []net.IP{ip}
	} else {
		leaf.DNSNames = []string{host}
	}
	der, err = x509.CreateCertificate(rand.Reader, leaf, root, own.Public(), signer)
	check(err)
	cert = write("cert.pem", "CERTIFICATE", der)

	der, err = x509.MarshalECPrivateKey(own)
	check(err)
	return ca, cert, write("key.pem", "EC PRIVATE KEY", der)
}

// Cluster nodes and Sentinel-managed primaries are dialed by IP address, while their certificates
// are for host names.
func TestCertificateOfANode(t *testing.T) {
	for _, c := range []struct {
		certificate string
		addrs       []string
		word        string // expected in the error; empty for success
	}{
		{"redis.test", []string{"redis.test"}, ""},
		{"redis.test", []string{"10.0.0.1", "a.test", "redis.test"}, ""},
		{"*.test", []string{"a.test", "b.test"}, ""},
		{"127.0.0.1", []string{"redis.test"}, ""},
		{"127.0.0.1", []string{"127.0.0.1"}, ""},
		{"other.test", []string{"a.test", "b.test"}, "not a.test or b.test"},
		{"redis.test", []string{"127.0.0.1"}, "127.0.0.1"},
		{"redis.test", []string{"10.0.0.1", "10.0.0.2"}, "127.0.0.1"},
	} {
		ca, cert, key := certificates(t, c.certificate)
		pair, err := tls.LoadX509KeyPair(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		addr := pong(t, &tls.Config{Certificates: []tls.Certificate{pair}})

		otherCA, _, _ := certificates(t, c.certificate)
		for _, signer := range []string{ca, otherCA} {
			s, err := readOptions(t, options{"addrs": c.addrs, "cluster": true, "caFile": signer})
			if err != nil {
				t.Fatal(err)
			}
			conn, err := (&dialer{target: &s.target, timeout: waitLimit}).dial(t.Context(), "tcp", addr)
			if err == nil {
				conn.Close()
			}

			// The standard verification reports a wrong address before it checks the authority.
			word := c.word
			if signer == otherCA && !strings.HasPrefix(word, "127") {
				word = "unknown authority"
			}
			if (err == nil) != (word == "") || (err != nil && !strings.Contains(err.Error(), word)) {
				t.Errorf("a certificate for %s at %s, with addresses %v: %v; want %q", c.certificate, addr, c.addrs, err, word)
			}
		}
	}
}

func TestReplacedCA(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "redis.test"} { // tlsFor verifies a name itself
		ca, cert, key := certificates(t, host)
		pair, err := tls.LoadX509KeyPair(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		addr := pong(t, &tls.Config{Certificates: []tls.Certificate{pair}})

		s, err := readOptions(t, options{"addrs": host, "caFile": ca})
		if err != nil {
			t.Fatal(err)
		}
		d := &dialer{target: &s.target, timeout: waitLimit}
		backendtest.RereadsCA(t, ca, func() error {
			conn, err := d.dial(t.Context(), "tcp", addr)
			if err == nil {
				conn.Close()
			}
			return err
		})
	}
}

// While caFile is empty, the authority that it last held is trusted, and not a retired one.
func TestEmptyCAFileKeepsLastAuthority(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "redis.test"} {
		start := func() (authority []byte, addr string) {
			ca, cert, key := certificates(t, host)
			pair, err := tls.LoadX509KeyPair(cert, key)
			if err == nil {
				authority, err = os.ReadFile(ca)
			}
			if err != nil {
				t.Fatal(err)
			}
			return authority, pong(t, &tls.Config{Certificates: []tls.Certificate{pair}})
		}
		retiredCA, retired := start()
		currentCA, current := start()

		caFile := filepath.Join(t.TempDir(), "ca.pem")
		write := func(content []byte) {
			if err := os.WriteFile(caFile, content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write(retiredCA)
		s, err := readOptions(t, options{"addrs": host, "caFile": caFile})
		if err != nil {
			t.Fatal(err)
		}

		d := &dialer{target: &s.target, timeout: waitLimit}
		for _, content := range [][]byte{currentCA, nil} {
			write(content)
			for addr, trusted := range map[string]bool{retired: false, current: true} {
				conn, err := d.dial(t.Context(), "tcp", addr)
				if err == nil {
					conn.Close()
				}
				if (err == nil) != trusted {
					t.Errorf("%s, caFile of %d bytes: got error %v, want trusted = %v", host, len(content), err, trusted)
				}
			}
		}
	}
}

// pong starts a TLS server that responds to any request.
func pong(t testing.TB, c *tls.Config) (addr string) {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })

	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				buf := make([]byte, 100)
				for {
					if _, err := conn.Read(buf); err != nil {
						return
					}
					if _, err := conn.Write([]byte("+PONG\r\n")); err != nil {
						return
					}
				}
			}()
		}
	}()
	return l.Addr().String()
}

// tlsArgs copies the files into the container, and returns the arguments with which a server uses them.
func tlsArgs(t testing.TB, ca, cert, key string) []string {
	t.Helper()
	in := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return writeContainerFile(t, string(text))
	}
	return []string{"--tls-ca-cert-file", in(ca), "--tls-cert-file", in(cert), "--tls-key-file", in(key), "--tls-auth-clients", "optional"}
}

func TestTLS(t *testing.T) {
	openServerHost(t)
	ca, cert, key := certificates(t, serverHost.ip)
	otherCA, _, _ := certificates(t, serverHost.ip)

	port := fmt.Sprint(nextServerPort())
	// The test's own client uses the plain port.
	p := startServer(t, append(tlsArgs(t, ca, cert, key), "--tls-port", port)...)
	secure := net.JoinHostPort(p.host(), port)

	b := open(t, options{"url": "rediss://" + secure, "caFile": ca})
	q := claimNow("j")
	mustFinish(t, b, finishOf(q, mustClaim(t, b, q, store.VerdictWon), store.OutcomeSuccess), true)
	open(t, options{"addrs": secure, "tls": true, "caFile": ca, "certFile": cert, "keyFile": key})

	unverified := open(t, options{"url": "rediss://" + secure, "insecureSkipVerify": true})
	backendtest.DescribesSecurity(t, b, "TLS", "yes")
	backendtest.DescribesSecurity(t, unverified, "TLS", "no")
	d, err := unverified.Describe(t.Context())
	if err != nil || !strings.Contains(strings.Join(d.Warnings, "\n"), "insecureSkipVerify") {
		t.Errorf("no warning about insecureSkipVerify: %q, %v", d.Warnings, err)
	}

	mustRefuse(t, options{"url": "rediss://" + secure}, store.ErrNotApplied, "caFile")
	mustRefuse(t, options{"url": "rediss://" + secure, "caFile": otherCA}, store.ErrNotApplied, "caFile")
	_, port = splitAddr(t, testproxy.Start(t, secure, nil).Addr())
	mustRefuse(t, options{"url": "rediss://localhost:" + port, "caFile": ca}, store.ErrNotApplied, "another name")
	mustRefuse(t, options{"url": "redis://" + secure}, store.ErrNotApplied, "set tls")
	mustRefuse(t, options{"url": "redis://:" + testSecret + "@" + secure}, store.ErrNotApplied, "set tls")
	mustRefuse(t, options{"url": "rediss://" + p.addr()}, store.ErrNotApplied, "not speak TLS")

	// The server may require a client certificate.
	c := driver(t, p.url())
	if err := c.ConfigSet(t.Context(), "tls-auth-clients", "yes").Err(); err != nil {
		testerr.Fatal(t, err)
	}
	mustRefuse(t, options{"url": "rediss://" + secure, "caFile": ca}, store.ErrNotApplied, "certificate")
	open(t, options{"url": "rediss://" + secure, "caFile": ca, "certFile": cert, "keyFile": key})
}
