package storekit

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/withheldenv"
)

// A plugin, embedded or not, receives the names of the withheld PG* variables but not their values.
func TestWithheldVariablesAreNamed(t *testing.T) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "PG") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("PGPASSWORD", "s3cret")
	t.Setenv("PGDATABASE", "s3cret")
	t.Setenv("PGHOST", "passed")
	t.Setenv("PGUSER", "replaced")

	want := withheldenv.Var + "=PGDATABASE,PGPASSWORD"
	env := pluginEnv([]string{"PGHOST", "PGUSER=app"}, "info")
	if !slices.Contains(env, want) || strings.Contains(strings.Join(env, " "), "s3cret") {
		t.Errorf("the plugin's environment is %q; want %s and no withheld value", env, want)
	}

	// The last entry lists the variables that an embedded plugin unsets.
	env = addServiceEnv(env)
	if !slices.Contains(env, want) || strings.Contains(env[len(env)-1], withheldenv.Var) {
		t.Errorf("an embedded plugin does not keep %s", want)
	}
}
