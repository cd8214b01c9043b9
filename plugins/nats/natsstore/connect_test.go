package natsstore

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/certtest"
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
			{"url": "nats://" + addr},
			{"url": "nats://" + addr, "strategy": strategyLease},
			{"url": "tls://" + addr},
			{"url": "tls://" + addr, "tlsFirst": true},
			{"url": "ws://" + addr},
			{"url": "wss://" + addr},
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
	cert, key := certtest.SelfSignedFiles(t, t.TempDir(), "server")
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	for _, tlsFirst := range []bool{false, true} {
		url := asTLS(ownServer(t, &server.Options{
			Username: "me", Password: "right", TLS: true, TLSTimeout: 5, TLSHandshakeFirst: tlsFirst,
			TLSConfig: &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert},
		}).ClientURL())
		for name, config := range map[string]map[string]any{
			"wrong password":        {"password": "wrong", "caFile": cert, "certFile": cert, "keyFile": key},
			"no client certificate": {"password": "right", "caFile": cert},
			"unknown authority":     {"password": "right", "certFile": cert, "keyFile": key},
		} {
			config["url"], config["user"], config["tlsFirst"] = url, "me", tlsFirst
			c, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: New, Config: config, StartWithoutStore: true, Logger: testEnv(t).Logger})
			if err == nil {
				c.Close()
			}
			if !errors.Is(err, store.ErrNotApplied) {
				t.Errorf("%s, tlsFirst %v: Open returned %v; want ErrNotApplied", name, tlsFirst, err)
			}
		}
	}
}
