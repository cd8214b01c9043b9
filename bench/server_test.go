package bench

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/storekit"
)

// server is a store under measurement.
type server struct {
	url       string // for SQLite, the path of the file
	plugin    pluginConfig
	container *containers.Container // nil for SQLite
}

// newServer starts one of rig.Servers or "sqlite", and removes it when the test ends.
func newServer(t *testing.T, name string) server {
	t.Helper()
	if name == "sqlite" {
		file := filepath.Join(t.TempDir(), "jobs.db")
		return server{url: file, plugin: pluginConfig{Name: name, Config: map[string]any{"path": file}}}
	}
	return startServer(t, name, rig.Servers[name])
}

// startServer is like newServer, but takes the configuration of the container.
func startServer(t *testing.T, name string, spec containers.Spec) server {
	t.Helper()
	c := containertest.Start(t, spec)
	url := rig.URL(name, c.Addr())
	if name == "mariadb" {
		name = "mysql"
	}
	config := map[string]any{"url": url, "namespace": "default"}
	return server{url: url, plugin: pluginConfig{Name: name, Config: config}, container: c}
}

func (s server) openPlugin(t *testing.T) *storekit.Client {
	return s.open(t, storekit.Plugin{Name: s.plugin.Name})
}

func (s server) openInProcess(t *testing.T) *storekit.Client {
	return s.open(t, storekit.Plugin{InProcess: backends[s.plugin.Name]})
}

func (s server) open(t *testing.T, p storekit.Plugin) *storekit.Client {
	p.Config = s.plugin.Config
	p.Logger = quiet
	client, err := storekit.Open(t.Context(), p)
	check(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func (s server) connectRedis(t *testing.T) *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: s.container.Addr(), PoolSize: driverConnections})
	t.Cleanup(func() { client.Close() })
	return client
}

func (s server) connectPostgres(t *testing.T) *pgx.Conn {
	conn, err := pgx.Connect(t.Context(), s.url)
	check(t, err)
	t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}
