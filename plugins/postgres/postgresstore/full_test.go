package postgresstore

import (
	"context"
	"errors"
	"log/slog"
	"net/url"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// StartWithoutStore waits while any limit leaves no connection, and the plugin then starts.
func TestStartWithoutFreeConnection(t *testing.T) {
	c := privateServer(t, "postgres-18", "-c", "max_connections=10")
	pooler := startPooler(t, c)
	if _, err := pooler.Exec(t.Context(), "sh", "-ec", "echo 'max_client_conn = 5' >>/etc/pgbouncer/pgbouncer.ini; kill -HUP 1"); err != nil {
		testerr.Fatal(t, err)
	}

	a := newAdmin(t, settings{url: serverURL(c), schema: "public"})
	a.exec("CREATE ROLE app LOGIN PASSWORD '" + testPassword + "'")
	a.exec("CREATE DATABASE app OWNER app")
	app := settings{url: serverURL(c)}.as(t, "app").withURL(t, func(u *url.URL) { u.Path = "/app" }).url

	for _, test := range []struct{ name, url, limit string }{
		{"role", app, "ALTER ROLE app CONNECTION LIMIT 2"},
		{"database", app, "ALTER ROLE app CONNECTION LIMIT -1; ALTER DATABASE app CONNECTION LIMIT 2"},
		{"reserved connections", app, "ALTER DATABASE app CONNECTION LIMIT -1"},
		{"max_connections", serverURL(c), ""},
		{"max_client_conn", serverURL(pooler), ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			a.exec(test.limit)
			await.Until(t, "the connections of the previous case have ended", func() bool {
				return get[int](a, "SELECT count(*) FROM pg_stat_activity WHERE application_name IN ('anarchon', 'filler')") == 0
			})
			release := exhaust(t, test.url)
			defer release()

			plugin, err := storekit.Open(t.Context(), storekit.Plugin{
				InProcess: New, Namespace: defaultNamespace, Config: map[string]any{"url": test.url},
				StartWithoutStore: true, Logger: slog.New(slog.DiscardHandler),
			})
			if err != nil {
				testerr.Fatal(t, err)
			}
			defer plugin.Close()
			if _, err := plugin.Describe(t.Context()); !errors.Is(err, store.ErrUnavailable) {
				t.Errorf("without a free connection: %v; want ErrUnavailable", err)
			}

			release()
			await.Until(t, "the plugin has started", func() bool {
				_, err := plugin.Describe(t.Context())
				return err == nil
			})
		})
	}
}

// exhaust connects to server until it keeps refusing, and returns a function that closes the
// connections. One refusal is not enough, because a server briefly counts a closed connection.
func exhaust(t *testing.T, server string) (release func()) {
	var conns []*pgx.Conn
	refusals := 0
	await.Until(t, "ten consecutive refusals", func() bool {
		// Without sslmode, a connection that tries TLS precedes each connection that is kept.
		if conn, err := pgx.Connect(t.Context(), server+"?application_name=filler&sslmode=disable"); err != nil {
			refusals++
		} else {
			conns = append(conns, conn)
			refusals = 0
		}
		return refusals == 10
	})

	return func() {
		for _, conn := range conns {
			conn.Close(context.Background())
		}
	}
}
