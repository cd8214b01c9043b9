package storekit

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

func TestInspect(t *testing.T) {
	base := proc.RuntimeDir(t)
	p := testPlugin(t, "plugin", map[string]any{"do": "refuse", "no such option": 1}) // Inspect ignores Config
	found, err := Inspect(t.Context(), p)
	if err != nil {
		t.Fatal(err)
	}

	if found.Name != "fake" || found.Version != "1.2.3" {
		t.Errorf("found %s %s, want fake 1.2.3", found.Name, found.Version)
	}
	if len(found.Options) != 4 {
		t.Errorf("found %d options, want 4", len(found.Options))
	}
	if found.Path != p.Path {
		t.Errorf("Path = %q, want %q", found.Path, p.Path)
	}
	if found.Protocols[0] != ProtocolVersion {
		t.Errorf("Protocols = %v, want %v first", found.Protocols, ProtocolVersion)
	}

	p = testPlugin(t, "exit", nil)
	if _, err := Inspect(t.Context(), p); err == nil || !strings.Contains(err.Error(), "exit status 4") {
		t.Errorf("%v; want the reason that the plugin failed to start", err)
	}
	if _, err := Inspect(t.Context(), Plugin{Path: "/no/such/file"}); err == nil || !strings.Contains(err.Error(), "/no/such/file") {
		t.Errorf("Inspect of a missing file: %v; want an error with its path", err)
	}
	wantEmpty(t, base)
}
