package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/cli"
)

func TestStoreURLOpensStore(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	t.Setenv("ANARCHON_PLUGIN_DIR", filepath.Dir(plugin))
	t.Chdir(filepath.Dir(path))
	for _, c := range []struct{ env, line, want string }{
		{"sqlite:jobs.db", "runs n", "first line"},
		{"sqlite:other.db", "runs n -store sqlite:jobs.db", "first line"},
		{"sqlite:other.db", "runs n -config path=jobs.db", "first line"},
		{"sqlite:jobs.db", "plugin info -json", "jobs.db"},
		{"postgres://db/app", "store setup", "CREATE"},
		{"postgres://db/app", "store setup mysql", "anarchon"},
	} {
		t.Setenv(cli.StoreEnv, c.env)
		if code, out, errs := runCommand(t, strings.Fields(c.line)...); code != cli.ExitOK || !strings.Contains(out, c.want) {
			t.Errorf("%s=%s %s: exit code %d, want 0 and %q\n%s%s", cli.StoreEnv, c.env, c.line, code, c.want, out, errs)
		}
	}
}

func TestCommandsThatWriteTestDataIgnoreStoreVariable(t *testing.T) {
	t.Setenv(cli.StoreEnv, "@"+filepath.Join(t.TempDir(), "production"))
	for line, want := range map[string]string{
		"certify": "ignores ANARCHON_STORE", "conform": "ignores ANARCHON_STORE", "plugin bench": "ignores ANARCHON_STORE",
		"demo instance": "ignores ANARCHON_STORE", "scenarios -all -store sqlite:a": "-store is for one plugin",
	} {
		if code, _, errs := runCommand(t, strings.Fields(line)...); code != cli.ExitUsage || !strings.Contains(errs, want) {
			t.Errorf("%s: exit code %d, want 2 and %q\n%s", line, code, want, errs)
		}
	}
}

func TestMisplacedURLDoesNotShowPassword(t *testing.T) {
	for _, line := range []string{
		"doctor URL", "runs -plugin URL", "runs -config URL", "runs -store @URL", "runs -store URL", "plugin info URL",
		"store setup URL", "conform URL", "doctor -jobs URL", "runs -n URL", "URL",
	} {
		args := strings.Fields(strings.Replace(line, "URL", `unknown://app:hunter2"@db/app`, 1))
		if code, out, errs := runCommand(t, args...); code != cli.ExitUsage || strings.Contains(out+errs, "hunter2") {
			t.Errorf("%s: exit code %d, want 2 and no password\n%s%s", line, code, out, errs)
		}
	}
}
