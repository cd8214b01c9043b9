package operatortest

import (
	"context"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/bundled"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/storekit"
)

// storeCases also run on every lease backend, each in a namespace of its own. Together they use
// pauses, control records and manual runs.
var storeCases = map[string]func(*fixture){
	"PauseAllCoversEveryJob": pauseAllCoversEveryJob,
	"TriggeredRunIsManual":   triggeredRunIsManual,
}

// backends start an empty store and return the options of its plugin.
var backends = map[string]func(t *testing.T) map[string]any{
	"sqlite": func(t *testing.T) map[string]any {
		return map[string]any{"path": filepath.Join(t.TempDir(), "jobs.db")}
	},
	"redis": func(t *testing.T) map[string]any {
		c := containertest.Start(t, containertest.Redis("--appendonly", "yes"))
		return map[string]any{"url": "redis://" + c.Addr()}
	},
	"postgres": func(t *testing.T) map[string]any {
		c := containertest.Start(t, containertest.Postgres("operator", "-c", "max_connections=300"))
		return map[string]any{"url": "postgres://postgres:operator@" + c.Addr() + "/postgres"}
	},
	"mysql": func(t *testing.T) map[string]any {
		c := containertest.Start(t, containertest.MariaDB("operator", "--max-connections=500"))
		return map[string]any{"url": "mysql://root:operator@" + c.Addr() + "/jobs"}
	},
	"nats": func(t *testing.T) map[string]any {
		c := containertest.Start(t, containertest.NATS("-js", "-sd", "/data"))
		return map[string]any{"url": "nats://" + c.Addr(), "strategy": "lease"}
	},
}

func TestEveryLeaseStoreIsListed(t *testing.T) {
	claimOnly := []string{"rabbitmq"}
	bundled.WantAll(t, "../..", "backends or claimOnly", slices.AppendSeq(claimOnly, maps.Keys(backends)))
}

func TestOperatorOnStores(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: the test starts many processes and waits for real leases")
	}

	runConcurrently(t, backends, func(t *testing.T, name string, startStore func(*testing.T) map[string]any) {
		options := startStore(t)
		path := proc.Program{Package: "../../plugins/" + name}.Build(t, "anarchon-plugin-"+name)

		var opening sync.Mutex // plugins start one at a time, which keeps the load even
		open := func(t *testing.T, namespace string) (client *storekit.Client) {
			opening.Lock()
			defer opening.Unlock()

			config := maps.Clone(options)
			config["namespace"] = strings.ToLower(namespace)
			await.Success(t, "the plugin starts", func() (err error) {
				client, err = storekit.Open(context.Background(), storekit.Plugin{Path: path, Config: config, Logger: slog.New(slog.DiscardHandler)})
				return err
			})
			t.Cleanup(func() { client.Close() })
			return client
		}

		runConcurrently(t, storeCases, func(t *testing.T, name string, test func(*fixture)) {
			test(newFixture(t, open(t, name)))
		})
	})
}

// runConcurrently runs a subtest for each entry. It does not use t.Parallel, which would limit
// these mostly idle tests to one per CPU.
func runConcurrently[T any](t *testing.T, entries map[string]T, test func(t *testing.T, name string, entry T)) {
	var subtests sync.WaitGroup
	for name, entry := range entries {
		subtests.Go(func() { t.Run(name, func(t *testing.T) { test(t, name, entry) }) })
	}
	subtests.Wait()
}
