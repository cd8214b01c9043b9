// Package bundled lets a test check that a list of stores omits no bundled store.
package bundled

import (
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"
)

// WantAll fails the test for each plugin of the repository at root that is not among the entries.
// An entry is "plugin" or "plugin/variant", and list names the entries in the failure.
func WantAll(t testing.TB, root, list string, entries []string) {
	t.Helper()
	mains, err := fs.Glob(os.DirFS(root), "plugins/*/main.go")
	if err != nil {
		t.Fatal(err)
	}
	if len(mains) == 0 {
		t.Fatalf("%s has no plugins; want the root of the repository", root)
	}

	isListed := map[string]bool{}
	for _, entry := range entries {
		plugin, _, _ := strings.Cut(entry, "/")
		isListed[plugin] = true
	}

	for _, file := range mains {
		if plugin := path.Base(path.Dir(file)); !isListed[plugin] {
			t.Errorf("the bundled store %s is missing; add it to %s", plugin, list)
		}
	}
}
