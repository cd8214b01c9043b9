package subject

import (
	"log"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

func TestCleanupOfUsersStore(t *testing.T) {
	if _, err := exec.LookPath("false"); err != nil || testing.Short() {
		t.Skip("the test builds a plugin and needs the command false")
	}
	dir := t.TempDir()
	binary, err := Build(t.Context(), "../../../examples/mybackend", dir)
	if err != nil {
		t.Fatal(err)
	}

	// load opens a store that does not exist yet. The "${" in its name is no placeholder.
	load := func(t *testing.T, variant string) (p *Plugin, warnings *strings.Builder) {
		t.Helper()
		write(t, dir, SettingsFile, "variants: {default: "+variant+"}")
		warnings = new(strings.Builder)
		config := map[string]string{"path": filepath.Join(t.TempDir(), "a${b.db")}

		p, err := Load(t.Context(), Options{Path: binary, Config: config, Console: log.New(warnings, "", 0)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = p.Close() })
		return p, warnings
	}

	t.Run("each failed step names what remains", func(t *testing.T) {
		p, _ := load(t, `{tamper: ["false"], clear: true, fresh: {path: "${tmp}/${fresh}.db"}}`)
		if err := p.claimIn(t.Context(), "conf_new"); err != nil {
			t.Fatal(err)
		}
		if opened, _ := p.OpensMissing(t.Context(), "conf_missing"); opened {
			t.Fatal("the plugin opened a missing store")
		}
		p.Launch("launched", nil)

		got := p.Complaints()
		want := []string{`namespace "` + p.runNamespace + `"`, `store "conf_new"`, `namespace "launched"`}
		if len(got) != len(want) {
			t.Fatalf("Complaints() = %q; want one for each of %q", got, want)
		}
		for i := range want {
			if !strings.Contains(got[i], want[i]) {
				t.Errorf("complaint %d is %q; want one about the %s", i, got[i], want[i])
			}
		}
	})

	t.Run("no namespaces", func(t *testing.T) {
		p, _ := load(t, `{tamper: ["false"], clear: true}`)
		p.runNamespace, p.hasNamespaces = "", false // as after the plugin has rejected the first namespace
		if got := p.Complaints(); len(got) > 0 {
			t.Errorf("Complaints() = %q; want no call of the tamper program", got)
		}
	})

	t.Run("no tamper program", func(t *testing.T) {
		p, warnings := load(t, "{clear: true, damage: true}")
		if want := "test data will remain"; !strings.Contains(warnings.String(), want) {
			t.Errorf("the warnings are %q; want one with %q", warnings, want)
		}
		if p.Lacks(kit.NeedDamage) == "" {
			t.Error("Lacks reports that the store can be damaged")
		}
		if got := p.Complaints(); len(got) > 0 {
			t.Errorf("Complaints() = %q; want none", got)
		}
	})
}
