package natsstore

import (
	"errors"
	"fmt"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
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

func TestStartWithoutStoreWaitsAtConnectionLimit(t *testing.T) {
	const config = `jetstream: enabled
		accounts: {A: {jetstream: enabled, limits: {max_connections: 1}, users: [{user: a, password: p}]}}`

	t.Run("pinned", func(t *testing.T) { startAtConnectionLimit(t, ownServer(t, config).addr) })
	t.Run("nats-2.10", func(t *testing.T) {
		tier.Nightly(t, "repeats the test on an older server")
		spec := natsContainer("nats-2.10", "-c", "/nats.conf")
		spec.Files = map[string]string{"/nats.conf": config}
		startAtConnectionLimit(t, containertest.Start(t, spec).Addr())
	})
}

// startAtConnectionLimit starts an instance while another client has the account's only connection.
func startAtConnectionLimit(t *testing.T, addr string) {
	url := "nats://a:p@" + addr
	other := admin(t, url).Conn()

	c, err := storekit.Open(t.Context(), storekit.Plugin{
		InProcess:         New,
		Namespace:         "default",
		Config:            map[string]any{"url": url},
		StartWithoutStore: true,
		Logger:            testEnv(t).Logger,
	})
	if err != nil {
		t.Fatalf("Open returned %v; want it to wait for a free connection", err)
	}
	defer c.Close()

	other.Close()
	await.Success(t, "the store is opened", func() error {
		_, err := c.Describe(t.Context())
		return err
	})
}

func TestStartWithoutStoreFailsOnWrongCredentials(t *testing.T) {
	cert, key := backendtest.SelfSignedFiles(t, t.TempDir(), "server")
	for _, tlsFirst := range []bool{false, true} {
		secure := tlsConfig(cert, key, fmt.Sprintf("verify: true, ca_file: %q, handshake_first: %v", cert, tlsFirst))
		url := asTLS(ownServer(t, secure+"authorization: {user: me, password: right}").url)
		for name, config := range map[string]map[string]any{
			"wrong password":        {"password": "wrong", "caFile": cert, "certFile": cert, "keyFile": key},
			"no client certificate": {"password": "right", "caFile": cert},
			"unknown authority":     {"password": "right", "certFile": cert, "keyFile": key},
		} {
			config["url"] = url
			config["namespace"] = "default"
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
