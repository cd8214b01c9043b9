package rabbitmqstore

import (
	"crypto/tls"
	"errors"
	"net"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// startTLSProxy starts a TLS proxy in front of the broker. It returns the proxy and the
// files of its certificate and key. The certificate is valid only for 127.0.0.1.
func startTLSProxy(t *testing.T, broker string, clients tls.ClientAuthType) (p *testproxy.Proxy, caFile, keyFile string) {
	t.Helper()
	caFile, keyFile = backendtest.SelfSignedFiles(t, t.TempDir(), "ca")
	pair, err := tls.LoadX509KeyPair(caFile, keyFile)
	if err != nil {
		t.Fatal(err)
	}

	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{
		ClientAuth: clients, Certificates: []tls.Certificate{pair},
	})
	if err != nil {
		t.Fatal(err)
	}
	return testproxy.StartOn(t, l, broker, nil), caFile, keyFile
}

func TestTLS(t *testing.T) {
	t.Parallel()
	url := brokerURL(t)
	o := fresh(t, url)
	p, ca, _ := startTLSProxy(t, hostOf(url), tls.NoClientCert)
	addr := p.Addr()
	_, port, _ := net.SplitHostPort(addr)
	secure := o.with("url", "amqps://"+addr)

	mustRefuse(t, secure, store.ErrNotApplied, "caFile")
	mustRefuse(t, o.with("url", "amqps://localhost:"+port).with("caFile", ca), store.ErrNotApplied, "another name")
	mustRefuse(t, o.with("url", "amqp://"+addr), store.ErrNotApplied, "set tls")

	b := open(t, secure.with("caFile", ca))
	mustClaim(t, b, claimOf("j", 1), store.VerdictWon)
	backendtest.DescribesSecurity(t, b, "TLS", "yes")
	backendtest.DescribesSecurity(t, open(t, o), "no TLS", "no")
	backendtest.RereadsCA(t, ca, func() error {
		b.link.mu.Lock()
		defer b.link.mu.Unlock()
		if b.link.session != nil {
			p.Disconnect()
		}
		return b.link.why
	})

	b = open(t, secure.with("insecureSkipVerify", true))
	mustClaim(t, b, claimOf("j", 1), store.VerdictFinished)
	backendtest.DescribesSecurity(t, b, "TLS", "no")
	d, err := b.Describe(t.Context())
	if err != nil || len(d.Warnings) != 3 {
		t.Errorf("Warnings = %q, %v; want three: policies, the single node and insecureSkipVerify", d.Warnings, err)
	}

	// The broker may require a client certificate.
	p, ca, key := startTLSProxy(t, hostOf(url), tls.RequireAnyClientCert)
	secure = o.with("url", "amqps://"+p.Addr()).with("caFile", ca)
	mustRefuse(t, secure, store.ErrNotApplied, "certificate")
	mustClaim(t, open(t, secure.with("certFile", ca).with("keyFile", key)), claimOf("j", 1), store.VerdictFinished)
}

// refusing fails the first read, like a connection to a broker that requires a client certificate.
type refusing struct{ net.Conn }

var errCertificate = errors.New("certificate required")

func (refusing) Read([]byte) (int, error) { return 0, errCertificate }

// The read error is reported even if the driver notices only that the connection was closed.
func TestHandshakeErrorCause(t *testing.T) {
	c := newReadErrorConn(refusing{})
	if err := c.cause(amqp.ErrClosed); err != amqp.ErrClosed {
		t.Errorf("nothing was read, and the cause is %v", err)
	}

	_, _ = c.Read(nil)
	for _, err := range []error{amqp.ErrClosed, net.ErrClosed} {
		if err := c.cause(err); err != errCertificate {
			t.Errorf("cause = %v, want the read error", err)
		}
	}
	if err := c.cause(amqp.ErrCredentials); err != amqp.ErrCredentials {
		t.Errorf("cause = %v; want the driver's own error unchanged", err)
	}
}
