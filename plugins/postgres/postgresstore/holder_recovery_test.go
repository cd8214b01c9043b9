package postgresstore

import (
	"net/url"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestHolderWritesAgainAfterOutage(t *testing.T) {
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

	fromPool := func(size int32) backendtest.Connector {
		return func(t *testing.T, addr string) storekit.Plugin {
			pool := servicePool(t, urlOf(addr), func(c *pgxpool.Config) { c.MaxConns = size })
			return storekit.Plugin{InProcess: FromPool(pool), Namespace: defaultNamespace, Config: map[string]any{"schema": testSettings(t).schema}}
		}
	}

	path := backendtest.BuildPlugin(t, "postgres")
	backendtest.HolderWritesAgain(t, server.Host, map[string]backendtest.Connector{
		"plugin": func(t *testing.T, addr string) storekit.Plugin {
			return storekit.Plugin{Path: path, Namespace: defaultNamespace, Config: map[string]any{"url": urlOf(addr), "schema": testSettings(t).schema}}
		},
		"pool of 1": fromPool(1), // which the short outage fills
		"pool of 4": fromPool(4), // the driver's default on a small machine
	})
}
