package postgresstore

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// serverEnv names a running server for the tests, as a superuser's URL, instead
// of a container. Tests that restart or reconfigure a server always start their
// own.
const serverEnv = "ANARCHON_TEST_POSTGRES_URL"

// testPassword must never be seen in an error or a log.
const testPassword = "tOp-s3cret/?#"

func TestMain(m *testing.M) { os.Exit(shared.Run(m)) }

// shared is the server that most tests use, each with its own schema.
var shared = backendtest.Server{Env: serverEnv, Start: func(t testing.TB) (string, func() error, error) {
	containertest.Need(t, "postgres-18")
	// Autovacuum is off because it runs unpredictably and keeps dead rows visible while it runs.
	// Tests of space and statistics run VACUUM themselves.
	c, err := startServer(context.Background(), "postgres-18", nil, "-c", "max_connections=300", "-c", "autovacuum=off")
	if c == nil {
		return "", nil, err
	}
	return serverURL(c), c.Remove, err
}}

func startServer(ctx context.Context, image string, env map[string]string, args ...string) (*containers.Container, error) {
	all := map[string]string{"POSTGRES_PASSWORD": testPassword}
	maps.Copy(all, env)

	c, err := containers.Start(ctx, containers.Spec{
		Image: image, Env: all, Port: 5432, Command: append([]string{"postgres"}, args...),
		Ready: "database system is ready to accept",
	})
	if err != nil {
		return nil, err
	}
	return c, awaitServer(ctx, serverURL(c))
}

// privateServer starts a server that the test may break.
func privateServer(t testing.TB, image string, args ...string) *containers.Container {
	t.Helper()
	containertest.Need(t, image)
	c, err := startServer(t.Context(), image, nil, args...)
	if err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", err)
	}

	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			testerr.Error(t, err)
		}
	})
	return c
}

func serverURL(c *containers.Container) string {
	u := url.URL{Scheme: "postgres", User: url.UserPassword("postgres", testPassword), Host: c.Addr(), Path: "/postgres"}
	return u.String()
}

// awaitServer waits until the server accepts logins, which is later than when its port opens.
func awaitServer(ctx context.Context, server string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	var last error
	for ctx.Err() == nil {
		conn, err := pgx.Connect(ctx, server)
		if err == nil {
			return conn.Close(ctx)
		}
		last = err
		time.Sleep(50 * time.Millisecond)
	}
	return errors.Join(ctx.Err(), last)
}
