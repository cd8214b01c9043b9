package natsstore

import (
	"net/url"
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestHolderWritesAgainAfterOutage(t *testing.T) {
	if testing.Short() {
		t.Skip("waits through outages at the default timing")
	}
	t.Parallel()

	server, err := url.Parse(shared.URL(t))
	if err != nil {
		t.Fatal(err)
	}
	urlOf := func(addr string) string {
		proxied := *server
		proxied.Host = addr
		return proxied.String()
	}

	path := backendtest.BuildPlugin(t, "nats")
	backendtest.HolderWritesAgain(t, server.Host, map[string]backendtest.Connector{
		"plugin": func(_ *testing.T, addr string) storekit.Plugin {
			return storekit.Plugin{Path: path, Config: withLease(map[string]any{"url": urlOf(addr), "namespace": freshNamespace()})}
		},
	})
}
