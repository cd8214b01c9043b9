package rabbitmqstore

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"syscall"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestStartBehindClosingProxy checks that a proxy whose server is still starting counts as an
// unreachable store, for which StartWithoutStore waits.
func TestStartBehindClosingProxy(t *testing.T) {
	for behavior, handle := range map[string]func(*testproxy.Proxy, net.Conn){
		"closes": func(*testproxy.Proxy, net.Conn) {},
		"resets": func(_ *testproxy.Proxy, c net.Conn) { _ = c.(*net.TCPConn).SetLinger(0) },
		"reads and closes": func(_ *testproxy.Proxy, c net.Conn) {
			_ = c.SetReadDeadline(time.Now().Add(100 * time.Millisecond)) // the client may send nothing
			_, _ = c.Read(make([]byte, 16<<10))
		},
	} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		addr := testproxy.Serve(t, listener, handle).Addr()
		for _, config := range []map[string]any{
			{"url": "amqp://" + addr},
			{"url": "amqps://" + addr},
			{"url": "amqp://" + addr + "," + addr},
		} {
			c, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: New, Config: config, StartWithoutStore: true, Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Errorf("proxy %s, %v: %v", behavior, config, err)
				continue
			}
			c.Close()
		}
	}
}

func TestStartWithoutStoreFailsOnWrongCredentials(t *testing.T) {
	t.Parallel()
	host := hostOf(brokerURL(t))
	addr, ca, _ := startTLSProxy(t, host, tls.RequireAnyClientCert)
	closing := testproxy.Start(t, host, nil)
	closing.SetUnreachable(true)
	for name, config := range map[string]map[string]any{
		"wrong password":                {"url": "amqp://guest:wrong@" + host},
		"wrong password, one node down": {"url": "amqp://guest:wrong@" + host + "," + closing.Addr()},
		"no client certificate":         {"url": "amqps://" + addr, "caFile": ca},
		"unknown authority":             {"url": "amqps://" + addr},
	} {
		c, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: New, Config: config, StartWithoutStore: true, Logger: slog.New(slog.DiscardHandler)})
		if err == nil {
			c.Close()
		}
		if !errors.Is(err, store.ErrNotApplied) {
			t.Errorf("%s: Open returned %v; want ErrNotApplied", name, err)
		}
	}
}

func TestRejectedLoginOutweighsAnUnreachableNode(t *testing.T) {
	unreachable := errors.Join(closedEarly(syscall.ECONNRESET), amqp.ErrClosed)
	for _, nodes := range []nodeErrors{{unreachable, amqp.ErrCredentials}, {amqp.ErrCredentials, unreachable}} {
		if err := startError(nodes); errors.Is(err, store.ErrUnavailable) || errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("startError returned %v; want an error for which the host does not wait", err)
		}
	}
}
