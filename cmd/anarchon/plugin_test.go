package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/cli"
)

// TestPluginNotFound: who has no checkout and no built plugin is told what the command
// looked for, and what to do in its own words, not in those of storekit's fields.
func TestPluginNotFound(t *testing.T) {
	empty := t.TempDir()
	t.Setenv("ANARCHON_PLUGIN_DIR", empty)
	t.Chdir(t.TempDir())
	for _, args := range []string{
		"runs -config path=jobs.db", "doctor -config path=jobs.db", "certify -config path=jobs.db", "plugin info sqlite", "plugin bench sqlite",
		"demo", "demo instance -config path=jobs.db", "conform sqlite", "scenarios -plugin sqlite",
	} {
		code, _, errs := said(t, strings.Fields(args)...)
		if code != cli.ExitUsage {
			t.Errorf("%s: exit code %d", args, code)
		}
		for _, want := range []string{
			`plugin "sqlite" is not found`, filepath.Join(empty, "anarchon-plugin-sqlite") + ": there is no such file",
			"give -plugin PATH", "put anarchon-plugin-sqlite beside anarchon", "$ANARCHON_PLUGIN_DIR", "a checkout of anarchon",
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
