package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/cli"
)

// Without a checkout or a built plugin, the error lists the searched paths and suggests
// command-line remedies, not storekit fields.
func TestPluginNotFound(t *testing.T) {
	empty := t.TempDir()
	t.Setenv("ANARCHON_PLUGIN_DIR", empty)
	t.Chdir(t.TempDir())
	for _, args := range []string{
		"runs -config path=jobs.db", "doctor -config path=jobs.db", "certify -config path=jobs.db", "plugin info sqlite", "plugin bench sqlite",
		"demo", "demo instance -config path=jobs.db", "conform sqlite", "scenarios -plugin sqlite",
	} {
		code, _, errs := runCommand(t, strings.Fields(args)...)
		if code != cli.ExitUsage {
			t.Errorf("%s: exit code %d, want %d", args, code, cli.ExitUsage)
		}
		for _, want := range []string{
			`plugin "sqlite" is not found`, filepath.Join(empty, "anarchon-plugin-sqlite") + ": there is no such file",
			"give -plugin PATH", "put anarchon-plugin-sqlite beside anarchon", "$ANARCHON_PLUGIN_DIR",
			"go build -o " + filepath.Join(empty, "anarchon-plugin-sqlite") + " ./plugins/sqlite",
		} {
			if !strings.Contains(errs, want) {
				t.Errorf("%s: the error lacks %q:\n%s", args, want, errs)
			}
		}
		for _, field := range []string{"Dirs", "SearchPATH", "storekit"} {
			if strings.Contains(errs, field) {
				t.Errorf("%s: the error names %s:\n%s", args, field, errs)
			}
		}
	}
}
