package backendtest

import (
	"log/slog"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// OpenPlugin builds the plugin in plugins/name and starts it with the given options. The
// plugin logs to the test's output and stops when the test ends.
func OpenPlugin(t testing.TB, name string, options map[string]any) *storekit.Client {
	t.Helper()
	path := filepath.Join(t.TempDir(), "anarchon-plugin-"+name)
	build := exec.CommandContext(t.Context(), "go", "build", "-o", path, "github.com/anarchon-go/anarchon/plugins/"+name)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build plugin %s: %v\n%s", name, err, out)
	}
	logger := slog.New(slog.NewTextHandler(t.Output(), nil))
	client, err := storekit.Open(t.Context(), storekit.Plugin{Path: path, Config: options, Logger: logger})
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}
