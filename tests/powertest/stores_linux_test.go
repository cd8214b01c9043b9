package powertest

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/containers/engine"
	"github.com/anarchon-go/anarchon/internal/harness/sigstop"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/storekit"
)

// runningStore is a store and the plugin that is connected to it.
type runningStore struct {
	*storekit.Client
	crash func() error // stops the process that writes the store's files, without letting it sync
}

// startFunc starts a store whose files are in dir, and opens it with the plugin.
type startFunc func(t *testing.T, plugin storekit.Plugin, dir string) runningStore

func sqlite(t *testing.T, plugin storekit.Plugin, dir string) runningStore {
	plugin.URL = "sqlite:" + filepath.Join(dir, "jobs.db")
	client := open(t, plugin)

	// Freeze the plugin, because the host would immediately restart a plugin that was killed.
	pid := client.PID()
	t.Cleanup(func() { _ = sigstop.Thaw(pid) }) // fails if the host has killed the plugin by then
	return runningStore{Client: client, crash: func() error { return sigstop.Freeze(pid) }}
}

func postgres(args ...string) startFunc {
	spec := containertest.Postgres("power", args...)
	spec.Env["PGDATA"] = "/data"
	return server(spec, "/data", "postgres://postgres:power@%s/postgres")
}

func mariaDB(args ...string) startFunc {
	return server(containertest.MariaDB("power", args...), "/var/lib/mysql", "mysql://root:power@%s/jobs")
}

func redis(appendfsync string) startFunc {
	return server(containertest.Redis("--appendonly", "yes", "--appendfsync", appendfsync), "/data", "redis://%s")
}

func nats(setting string) startFunc {
	spec := containertest.NATS("-c", "/etc/power.conf")
	spec.Files = map[string]string{"/etc/power.conf": "jetstream {\nstore_dir: /data\n" + setting + "\n}\n"}
	return server(spec, "/data", "nats://%s")
}

// server describes a store in a container that writes to dataDir. The %s in urlFormat is its address.
func server(spec containers.Spec, dataDir, urlFormat string) startFunc {
	return func(t *testing.T, plugin storekit.Plugin, dir string) runningStore {
		c := containertest.Start(t, spec, engine.Volume{HostDir: dir, Target: dataDir})
		plugin.URL = fmt.Sprintf(urlFormat, c.Addr())
		plugin.Namespace = "powertest"
		return runningStore{Client: open(t, plugin), crash: func() error { return c.Kill(t.Context()) }}
	}
}

func open(t *testing.T, plugin storekit.Plugin) (client *storekit.Client) {
	t.Helper()
	plugin.Logger = slog.New(slog.DiscardHandler)
	await.Success(t, "the plugin starts", func() (err error) {
		client, err = storekit.Open(t.Context(), plugin)
		return err
	})
	t.Cleanup(func() { client.Close() })
	return client
}
