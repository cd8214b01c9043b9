package upgradetest

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// exitCases are run in this order in a [workspace]. The file "none" does not exist.
var exitCases = []string{
	"--help", "--version", "-nonsense", "nonsense", "help runs", "help nonsense", "completion bash",

	"certify", "certify STORE -jobs none", "certify STORE -scaled 1s", "certify -config path=none",
	"certify -plugin redis -config url=redis://BROKEN -config namespace=invoices",

	"conform", "conform ./none", "conform -explain R-CLAIM-7", "conform -explain R-CLAIM-777",
	"conform compare none", "conform compare text", "conform verify none", "conform verify text",

	"cron", "cron -check crontab", "cron -check text", "cron -check none",

	"demo -nonsense", "demo instance -job tick,evry=2s",

	"doctor", "doctor STORE", "doctor STORE -jobs good.yaml", "doctor STORE -jobs bad.yaml", "doctor STORE -jobs text",
	"doctor STORE -jobs none", "doctor STORE -config nonsense=1", "doctor -config path=none", "doctor -config path=@none",
	"doctor -config path=text", "doctor -plugin nonsense",
	"doctor -plugin redis -config url=redis://BROKEN -config namespace=invoices",

	"new-backend", "new-backend Bad_Name",

	"next", "next @daily", "next @daily -n=two", "next @daily -tz Nowhere", "next 5m",

	"plugin", "plugin info", "plugin info sqlite", "plugin info nonsense", "plugin info sqlite STORE",
	"plugin info sqlite -config path=none", "plugin info redis -config url=redis://BROKEN -config namespace=invoices",
	"plugin bench sqlite", "plugin bench sqlite STORE -for 2h",

	"runs", "runs STORE", "runs STORE done", "runs STORE unknown", "runs STORE -n 0", "runs -config path=none done",
	"runs -plugin redis -config url=redis://BROKEN -config namespace=invoices done",
	"runs -store sqlite:jobs.db -namespace invoices", "runs -store nonsense://a",

	"scenarios -only 99",

	"store", "store setup", "store setup sqlite", "store setup postgres", "store setup postgres -print -run",
	"store setup mysql", "store setup postgres -config nonsense=1", "store setup postgres -run -config url=postgres://u@BROKEN/db",

	"ui -port 99999", "ui -config path=none",

	"pause STORE", "pause STORE done -yes", "pause STORE done -why test -yes", "resume STORE", "resume STORE done -yes",
	"pause STORE typo -why test -yes", "pause STORE undeployed -why test -allow-unknown",
	"trigger STORE", "trigger STORE running -yes -timeout 1s", "trigger STORE unknown -timeout 1s",
	"stop STORE", "stop STORE done -yes", "stop STORE running -yes",
	"close STORE", "close STORE done -yes", "close STORE abandoned -yes",
	"forget STORE", "forget STORE done -yes",
}

// TestExitCodes checks that command lines exit with the code that they had in the previous release.
func TestExitCodes(t *testing.T) {
	t.Parallel()
	checkGolden(t, "exit-codes", func(t *testing.T, v *version) facts {
		w := newWorkspace(t, v)
		found := facts{}
		for _, line := range exitCases {
			found[line] = strconv.Itoa(w.try(t, line).code)
		}
		return found
	})
}

// TestStoreSetupFromLoneBinary checks that store setup needs no file besides anarchon,
// because images copy only that file for their migration step.
func TestStoreSetupFromLoneBinary(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.Link(current.command(t), filepath.Join(dir, "anarchon")); err != nil {
		t.Fatal(err)
	}

	if sql := run(t, dir, "env", "-i", "./anarchon", "store", "setup", "postgres"); !strings.Contains(sql, "CREATE SCHEMA") {
		t.Errorf("store setup printed no CREATE SCHEMA:\n%s", sql)
	}
}

// TestUnusedServer checks the commands that operators run before a first deploy, against
// a server that no service has used yet.
func TestUnusedServer(t *testing.T) {
	t.Parallel()
	for _, plugin := range []string{"nats", "postgres", "rabbitmq", "redis"} {
		t.Run(plugin, func(t *testing.T) {
			t.Parallel()
			config := "url=" + stores[plugin](t)["url"].(string)
			path := current.plugin(t, plugin)

			for _, args := range [][]string{{"doctor", "-plugin", path}, {"runs", "job", "-plugin", path}, {"plugin", "info", path}} {
				if r := try(t, t.TempDir(), current.command(t), append(args, "-config", config, "-namespace", namespace)...); r.code != 0 {
					t.Errorf("anarchon %s: exit code %d, want 0\n%s", args[0], r.code, r.stderr)
				}
			}
		})
	}
}
