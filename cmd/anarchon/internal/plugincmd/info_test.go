package plugincmd

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/storeflags"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/version"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

func testPlugin(config map[string]any) storekit.Plugin {
	return storekit.Plugin{Name: "sqlite", Config: config, Logger: slog.New(slog.DiscardHandler)}
}

func inspectTestPlugin(t *testing.T, config map[string]any) storeflags.Plugin {
	t.Helper()
	found, err := storekit.Inspect(t.Context(), testPlugin(config))
	if err != nil {
		testerr.Fatal(t, err)
	}
	return storeflags.Plugin{Plugin: testPlugin(config), Info: found}
}

func TestPluginInfo(t *testing.T) {
	r, err := inspect(t.Context(), inspectTestPlugin(t, nil))
	if err != nil {
		testerr.Fatal(t, err)
	}

	if r.Name != "sqlite" || r.Version != version.Number {
		t.Errorf("the plugin is %s %s, want sqlite %s", r.Name, r.Version, version.Number)
	}
	if len(r.SHA256) != 64 {
		t.Errorf("SHA256 = %q, want 64 digits", r.SHA256)
	}
	if r.Size < 1e6 {
		t.Errorf("Size = %v, want at least 1 MB", r.Size)
	}
	if r.Store != nil {
		t.Errorf("Store = %+v, want nil without options", r.Store)
	}

	var out bytes.Buffer
	r.Print(&out)
	for _, want := range []string{"sqlite " + version.Number, "plugin protocol 1", r.SHA256, "namespace", "path (string, required)", "give -config"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
}

func TestPluginInfoOfAStore(t *testing.T) {
	r, err := inspect(t.Context(), inspectTestPlugin(t, map[string]any{"path": filepath.Join(t.TempDir(), "jobs.db"), "create": "true"}))
	if err != nil {
		testerr.Fatal(t, err)
	}

	var text, raw bytes.Buffer
	r.Print(&text)
	for _, want := range []string{"SQLite 3.", "lease", "forever", "synchronous", "unfinished runs"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &text)
		}
	}

	if err := output.PrintJSON(&raw, r); err != nil {
		t.Fatal(err)
	}
	var back struct {
		Name, SHA256 string
		Options      []struct{ Name string }
		Store        struct {
			Kind       string
			Fenced     bool
			Unfinished *int
			Settings   []struct{ Name, Value string }
		}
	}
	if err := json.Unmarshal(raw.Bytes(), &back); err != nil {
		t.Fatal(err)
	}

	if back.Name != "sqlite" {
		t.Errorf("Name = %q, want sqlite", back.Name)
	}
	if back.SHA256 != r.SHA256 {
		t.Errorf("SHA256 = %q, want %q", back.SHA256, r.SHA256)
	}
	if len(back.Options) != len(r.Options) {
		t.Errorf("%d options, want %d", len(back.Options), len(r.Options))
	}

	if back.Store.Kind != "lease" {
		t.Errorf("Store.Kind = %q, want lease", back.Store.Kind)
	}
	if !back.Store.Fenced {
		t.Error("Store.Fenced = false, want true")
	}
	if back.Store.Unfinished == nil || *back.Store.Unfinished != 0 {
		t.Errorf("want 0 unfinished runs in %s", &raw)
	}
	if len(back.Store.Settings) == 0 {
		t.Errorf("want the store's settings in %s", &raw)
	}
}

func TestPluginBench(t *testing.T) {
	file := filepath.Join(t.TempDir(), "jobs.db")
	r, err := benchPlugin(t.Context(), inspectTestPlugin(t, map[string]any{"path": file, "create": "true"}), time.Second, 8)
	if err != nil {
		testerr.Fatal(t, err)
	}

	if r.Plugin != "sqlite" {
		t.Errorf("Plugin = %q, want sqlite", r.Plugin)
	}
	if r.Start <= 0 {
		t.Errorf("Start = %v, want a positive duration", r.Start)
	}
	if len(r.Parts) != 2 {
		t.Fatalf("Parts = %+v, want two", r.Parts)
	}
	if r.Parts[0].Callers != 1 || r.Parts[1].Callers != 8 {
		t.Errorf("the parts have %d and %d callers, want 1 and 8", r.Parts[0].Callers, r.Parts[1].Callers)
	}

	for _, p := range r.Parts {
		if len(p.Verbs) != 3 {
			t.Errorf("%d callers: Verbs = %+v, want three", p.Callers, p.Verbs)
		}
		for _, v := range p.Verbs {
			if v.Calls == 0 || v.PerSecond <= 0 {
				t.Errorf("%d callers: got %+v, want positive Calls and PerSecond", p.Callers, v)
			}
			if v.Median <= 0 || v.Median > v.P99 || v.P99 > v.Worst {
				t.Errorf("%d callers: got %+v, want 0 < Median <= P99 <= Worst", p.Callers, v)
			}
		}
	}

	var out bytes.Buffer
	r.Print(&out)
	if strings.Count(out.String(), "heartbeat") != 2 {
		t.Errorf("want two rows for heartbeat:\n%s", &out)
	}

	// The records are in the benchmark's namespace, and the service's namespace is unchanged.
	for namespace, want := range map[string]bool{"default": false, benchNamespace: true} {
		c, err := storekit.Open(t.Context(), testPlugin(map[string]any{"path": file, "namespace": namespace, "create": "true"}))
		if err != nil {
			testerr.Fatal(t, err)
		}
		defer c.Close()
		h, err := c.History(t.Context(), store.HistoryRequest{Job: r.Parts[0].Job, Limit: 10})
		hasAttempts := len(h.Attempts) > 0
		if err != nil || hasAttempts != want {
			t.Errorf("namespace %s: %d attempts, %v; want some: %v", namespace, len(h.Attempts), err, want)
		}
	}
}

// The benchmark reports figures even if the first run uses up all the time.
func TestBenchOfASlowStore(t *testing.T) {
	r, err := benchPlugin(t.Context(), inspectTestPlugin(t, map[string]any{"path": filepath.Join(t.TempDir(), "jobs.db")}), 0, 2)
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Parts[0].Verbs) != 3 || len(r.Parts[1].Verbs) != 3 {
		t.Errorf("Parts = %+v, want three verbs in each", r.Parts)
	}
}
