// Package containertest starts servers in containers for this project's own tests.
package containertest

import (
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/containers/engine"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
)

// Need skips the test under -short, and where the container engine or one of the images is
// missing. With CI=true, a missing engine or image fails the test instead.
func Need(t testing.TB, images ...string) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: the test needs a server in a container")
	}

	containers.Need(t)
	for _, image := range images {
		containers.NeedImage(t, image)
	}
}

// Start calls [Need] for the image of spec, starts the server, and removes it when the test
// ends. If the server does not start, the test is inconclusive.
func Start(t testing.TB, spec containers.Spec, volumes ...engine.Volume) *containers.Container {
	t.Helper()
	Need(t, spec.Image)

	c, err := containers.Start(engine.WithVolumes(t.Context(), volumes...), spec)
	if err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			inconclusive.Errorf(t, "removing the container of %s: %v", spec.Image, err)
		}
	})
	return c
}

// Postgres describes a PostgreSQL server with the given password for the role postgres and the given
// arguments. The server accepts logins as soon as [Start] returns.
func Postgres(password string, args ...string) containers.Spec {
	return containers.Spec{
		Image:   "postgres-18",
		Port:    5432,
		Env:     map[string]string{"POSTGRES_PASSWORD": password},
		Command: append([]string{"postgres"}, args...),
		// Name process 1, because the official image first runs a temporary server in another process.
		Ready: "[1] LOG:  database system is ready to accept connections",
	}
}

// Redis describes a Redis server without a password, with the given arguments.
func Redis(args ...string) containers.Spec {
	return containers.Spec{
		Image:   "redis-8.8",
		Port:    6379,
		Command: append([]string{"redis-server", "--bind", "0.0.0.0", "--protected-mode", "no"}, args...),
		Ready:   "Ready to accept connections",
	}
}

// MariaDB describes a MariaDB server with the database jobs, the given password for the user root and
// the given arguments.
func MariaDB(password string, args ...string) containers.Spec {
	return containers.Spec{
		Image:   "mariadb-11.8",
		Port:    3306,
		Env:     map[string]string{"MARIADB_ROOT_PASSWORD": password, "MARIADB_DATABASE": "jobs"},
		Command: append([]string{"mariadbd"}, args...),
		Ready:   "port: 3306 ",
	}
}

// NATS describes a NATS server with the given arguments. JetStream is off unless they enable it.
func NATS(args ...string) containers.Spec {
	return containers.Spec{Image: "nats-2.15", Port: 4222, Command: args, Ready: "Server is ready"}
}

// RabbitMQ describes a RabbitMQ server whose user and password are guest.
func RabbitMQ() containers.Spec {
	return containers.Spec{Image: "rabbitmq-4.3", Port: 5672, Ready: "completed with"}
}
