package subject

import (
	"errors"
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
)

func TestRemovalIsLimitedToStoresOfTheSuite(t *testing.T) {
	const data = "/suite/data"
	for name, tc := range map[string]struct {
		plugin *Plugin
		owned  bool
	}{
		"container":              {&Plugin{named: make([]*containers.Container, 1)}, true},
		"temporary file":         {&Plugin{config: map[string]any{"path": data + "/a.db"}}, true},
		"-config":                {&Plugin{config: map[string]any{"path": data + "/a.db"}, userSupplied: true}, false},
		"file in the settings":   {&Plugin{config: map[string]any{"path": "/srv/a.db"}}, false},
		"server in the settings": {&Plugin{config: map[string]any{"addr": "db.invalid:5432", "cache": data}}, false},
		"URL without a port":     {&Plugin{config: map[string]any{"url": "db://db.invalid", "cache": data}}, false},
		"default options":        {&Plugin{config: map[string]any{}}, false},
	} {
		tc.plugin.data = data
		if got := tc.plugin.ownsStore(); got != tc.owned {
			t.Errorf("%s: ownsStore() = %v, want %v", name, got, tc.owned)
		} else if !got && !errors.Is(tc.plugin.RemoveNamespace(t.Context(), "n"), removalUnsafe) {
			t.Errorf("%s: RemoveNamespace did not refuse", name)
		}
	}
}
