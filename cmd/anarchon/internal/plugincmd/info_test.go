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
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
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
	if r.Name != "sqlite" || r.Version != sqlitestore.Version || len(r.SHA256) != 64 || r.Size < 1e6 || r.Store != nil {
		t.Errorf("%+v", r)
	}
	var out bytes.Buffer
	r.Print(&out)
	for _, want := range []string{"sqlite " + sqlitestore.Version, "plugin protocol 1", r.SHA256, "namespace", "path (string, required)", "give -config"} {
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
	if back.Name != "sqlite" || back.SHA256 != r.SHA256 || len(back.Options) != len(r.Options) || back.Store.Kind != "lease" ||
		!back.Store.Fenced || back.Store.Unfinished == nil || *back.Store.Unfinished != 0 || len(back.Store.Settings) == 0 {
		t.Errorf("%s", &raw)
	}
}

func TestPluginBench(t *testing.T) {
	file := filepath.Join(t.TempDir(), "jobs.db")
	r, err := benchPlugin(t.Context(), inspectTestPlugin(t, map[string]any{"path": file, "create": "true"}), time.Second, 8)
	if err != nil {
		testerr.Fatal(t, err)
	}
	if r.Plugin != "sqlite" || r.Start <= 0 || len(r.Parts) != 2 || r.Parts[0].Callers != 1 || r.Parts[1].Callers != 8 {
		t.Fatalf("%+v", r)
	}
	for _, p := range r.Parts {
		if len(p.Verbs) != 3 {
			t.Errorf("%d callers: %+v", p.Callers, p.Verbs)
		}
		for _, v := range p.Verbs {
			if v.Calls == 0 || v.PerSecond <= 0 || v.Median <= 0 || v.Median > v.P99 || v.P99 > v.Worst {
				t.Errorf("%d callers: %+v", p.Callers, v)
			}
		}
	}
	var out bytes.Buffer
	r.Print(&out)
	if strings.Count(out.String(), "heartbeat") != 2 {
		t.Error(&out)
	}
	// The records are in the benchmark's namespace, and the service's namespace is unchanged.
	for namespace, want := range map[string]bool{"default": false, benchNamespace: true} {
		c, err := storekit.Open(t.Context(), testPlugin(map[string]any{"path": file, "namespace": namespace, "create": "true"}))
		if err != nil {
			testerr.Fatal(t, err)
		}
		defer c.Close()
		h, err := c.History(t.Context(), store.HistoryRequest{Job: r.Parts[0].Job, Limit: 10})
		if err != nil || len(h.Attempts) > 0 != want {
			t.Errorf("namespace %s: %d attempts, %v; want some: %v", namespace, len(h.Attempts), err, want)
		}
	}
}

// The benchmark reports figures even if the first run uses up all the time.
func TestBenchOfASlowStore(t *testing.T) {
	r, err := benchPlugin(t.Context(), inspectTestPlugin(t, map[string]any{"path": filepath.Join(t.TempDir(), "jobs.db")}), 0, 2)
	if err != nil || len(r.Parts[0].Verbs) != 3 || len(r.Parts[1].Verbs) != 3 {
		t.Errorf("%+v, %v", r, err)
	}
}
