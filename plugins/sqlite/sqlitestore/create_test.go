package sqlitestore

import (
	"os"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// TestNoCreate checks that create=false opens an existing store but does not create a missing one.
func TestNoCreate(t *testing.T) {
	set := testSettings(t)
	set.noCreate = true
	refused := func(want string) {
		t.Helper()
		if err := tryOpen(t, set); err == nil || !strings.Contains(err.Error(), want) || store.IsUnknown(err) {
			t.Errorf("got %v; want a refusal with %q", err, want)
		}
	}

	refused("there is no such file")
	if _, err := os.Stat(set.path); !os.IsNotExist(err) {
		t.Errorf("the backend created the file: %v", err)
	}

	if err := os.WriteFile(set.path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	refused("no anarchon service has used this file")
	if info, err := os.Stat(set.path); err != nil || info.Size() != 0 {
		t.Errorf("the backend wrote to the file: %v, %v", info, err)
	}

	set.noCreate = false
	if err := tryOpen(t, set); err != nil {
		t.Fatal(err)
	}
	set.noCreate = true
	if err := tryOpen(t, set); err != nil {
		t.Errorf("a file with tables: %v", err)
	}
}
