package natsstore

import (
	"crypto/tls"
	"errors"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestStartBehindClosingProxy(t *testing.T) {
	backendtest.StartBehindClosingProxy(t, New, func(addr string) []map[string]any {
		return []map[string]any{
			{"url": "nats://" + addr},
			{"url": "nats://" + addr, "strategy": strategyLease},
			{"url": "tls://" + addr},
			{"url": "tls://" + addr, "tlsFirst": true},
			{"url": "ws://" + addr},
			{"url": "wss://" + addr},
		}
	})
}

func TestStartWithoutStoreFailsOnWrongCredentials(t *testing.T) {
	cert, key := backendtest.SelfSignedFiles(t, t.TempDir(), "server")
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
			config["url"] = url
			config["user"] = "me"
			config["tlsFirst"] = tlsFirst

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
