// Package containertest starts servers in containers for this project's own tests. It is
// separate from the other test support because it is expensive to compile.
package containertest

import (
	"testing"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/inconclusive"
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
func Start(t testing.TB, spec containers.Spec) *containers.Container {
	t.Helper()
	Need(t, spec.Image)

	c, err := containers.Start(t.Context(), spec)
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
