package backendtest

import (
	"log/slog"
	"maps"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// BuildPlugin builds the plugin in plugins/name, and returns the path of the program.
func BuildPlugin(t testing.TB, name string) string {
	t.Helper()
	return proc.Program{Package: "github.com/anarchon-go/anarchon/plugins/" + name}.Build(t, "anarchon-plugin-"+name)
}

// OpenPlugin builds the plugin in plugins/name and starts it with the given options. The
// plugin logs to the test's output and stops when the test ends.
func OpenPlugin(t testing.TB, name string, options map[string]any) *storekit.Client {
	t.Helper()
	return OpenPlugins(t, name, options, 1)[0]
}

// OpenPlugins is like [OpenPlugin] for n processes.
func OpenPlugins(t testing.TB, name string, options map[string]any, n int) (clients []*storekit.Client) {
	t.Helper()
	path := BuildPlugin(t, name)
	logger := slog.New(slog.NewTextHandler(t.Output(), nil))

	for range n {
		client, err := storekit.Open(t.Context(), storekit.Plugin{Path: path, Config: WithNamespace(options), Logger: logger})
		if err != nil {
			testerr.Fatal(t, err)
		}
		t.Cleanup(func() { client.Close() })
		clients = append(clients, client)
	}
	return clients
}

// WithNamespace returns a copy of options that names a namespace, as storekit.Open requires. Unless
// options has its own, it is the one in which a backend that a test configures directly works.
func WithNamespace(options map[string]any) map[string]any {
	named := map[string]any{"namespace": "default"}
	maps.Copy(named, options)
	return named
}
