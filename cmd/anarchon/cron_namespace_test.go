//go:build linux || darwin

package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// The daemon and -check refuse the same namespaces, in the words of the command line.
func TestCronRefusesNamespace(t *testing.T) {
	t.Parallel()
	onServer := closingServer(t)

	for name, test := range map[string]struct {
		namespace string
		flags     []string
		want      string
	}{
		"none":                 {"", onServer, "needs -namespace or ANARCHON_NAMESPACE\nif it already runs without one, give -namespace default"},
		"line break":           {"ops\n", onServer, `-config namespace=ops$'\n'`},
		"line break on SQLite": {"ops\r", nil, `-config namespace=ops$'\r'`},
	} {
		for _, mode := range []string{"-check=false", "-check"} {
			dir := cronDir(t, waitingJob)
			cmd := cronCommand(t, dir, []string{"ANARCHON_NAMESPACE=" + test.namespace}, append(test.flags, mode)...)
			p := proc.Start(t, cmd)
			await.Until(t, "the refusal", p.HasExited)

			if !strings.Contains(p.Stderr(), test.want) {
				t.Errorf("%s, %s: the error lacks %q:\n%s", name, mode, test.want, p.Stderr())
			}
			if code := cmd.ProcessState.ExitCode(); code != cli.ExitUsage {
				t.Errorf("%s, %s: exit code %d, want %d", name, mode, code, cli.ExitUsage)
			}
			if errs := p.Stderr(); strings.Contains(errs, "Plugin.Namespace") || strings.Contains(errs, "using the namespace") {
				t.Errorf("%s, %s: the output speaks of Go, or of a namespace in use:\n%s", name, mode, errs)
			}
		}
	}
}

// A crontab is often checked on a machine that has neither the plugin nor the file with the URL.
func TestCronCheckNeedsNoPlugin(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{
		{"-store", "@missing", "-namespace", "default"},
		{"-store", "@missing", "-config", "namespace=ops\n"},
		{"-store", "sqlite:jobs.db"},
	} {
		env := []string{"ANARCHON_NAMESPACE=", "ANARCHON_PLUGIN_DIR=" + t.TempDir()}
		if out, err := cronCommand(t, cronDir(t, waitingJob), env, append(flags, "-check")...).CombinedOutput(); err != nil {
			t.Errorf("%q: %v\n%s", flags, err, out)
		}
	}
}

// The tests run these examples on SQLite, which needs no namespace.
func TestCronExamplesNameNamespace(t *testing.T) {
	cronOnStore := regexp.MustCompile(`(?m)^.*anarchon cron .*-store .*$`)
	for _, file := range []string{
		"README.md", "docs/guides/cron.md", "docs/reference/command-line.md",
		"examples/cron/anarchon-cron.service", "examples/cron/deploy.yaml", "examples/cron/Dockerfile",
	} {
		data, err := os.ReadFile("../../" + file)
		if err != nil {
			t.Fatal(err)
		}

		text := string(data)
		if strings.Contains(text, cli.StoreEnv) && !strings.Contains(text, "ANARCHON_NAMESPACE") {
			t.Errorf("%s sets %s, but not ANARCHON_NAMESPACE", file, cli.StoreEnv)
		}
		for _, line := range cronOnStore.FindAllString(text, -1) {
			if !strings.Contains(line, " -namespace ") {
				t.Errorf("%s has a command without -namespace: %s", file, line)
			}
		}
	}
}
