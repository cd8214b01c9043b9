package redisstore

import (
	"net/url"
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestHolderWritesAgainAfterOutage(t *testing.T) {
	t.Parallel()
	server, err := url.Parse(sharedURL(t))
	if err != nil {
		t.Fatal(err)
	}
	urlOf := func(addr string) string {
		proxied := *server
		proxied.Host = addr
		return proxied.String()
	}

	path := backendtest.BuildPlugin(t, "redis")
	backendtest.HolderWritesAgain(t, server.Host, map[string]backendtest.Connector{
		"plugin": func(t *testing.T, addr string) storekit.Plugin {
			return storekit.Plugin{Path: path, Config: options{"url": urlOf(addr), "namespace": fresh(t)["namespace"]}}
		},
		"client": func(t *testing.T, addr string) storekit.Plugin {
			return storekit.Plugin{InProcess: FromClient(driver(t, urlOf(addr))), Config: options{"namespace": fresh(t)["namespace"]}}
		},
	})
}
