package pluginfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestIsUnrelated(t *testing.T) {
	const binary = "\x7fELF"
	const script = "#!/bin/sh\nexec /opt/program"
	for _, c := range []struct {
		what, name, content            string
		wantInPluginDir, wantElsewhere bool
	}{
		{"a bundled store's client", "mysql", binary, true, true},
		{"a script with that name", "mysql", script, false, true},
		{"another store's server", "etcd", binary, false, true},
		{"a third party's launcher", "etcd", script, false, false},
		{"a name with the prefix", "anarchon-plugin-mysql", binary, false, false},
		{"a plugin from go install", "mysql", binary + "anarchon.store.v1", false, false},
		{"a marker in two chunks", "mysql", strings.Repeat("x", 64<<10-3) + marker, false, false},
	} {
		path := filepath.Join(t.TempDir(), c.name)
		if err := os.WriteFile(path, []byte(c.content), 0o700); err != nil {
			t.Fatal(err)
		}

		if got := IsUnrelated(path, true); got != c.wantInPluginDir {
			t.Errorf("%s in a plugin directory: IsUnrelated = %t, want %t", c.what, got, c.wantInPluginDir)
		}
		if got := IsUnrelated(path, false); got != c.wantElsewhere {
			t.Errorf("%s elsewhere: IsUnrelated = %t, want %t", c.what, got, c.wantElsewhere)
		}
	}
}
