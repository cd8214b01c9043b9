//go:build linux || darwin

package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
)

func TestCronCheckMarksGeneratedNames(t *testing.T) {
	unsetStoreEnv(t)
	const text = "@every 1h sh a\n@every 1h sh b\n@every 1h alone\n# anarchon: name=own jitter=5m\n@every 1h sh c\n"
	file := cmdtest.WriteFile(t, filepath.Join(t.TempDir(), "crontab"), text)

	_, out, errs := runCommand(t, "cron", "-check", file)
	for _, want := range []string{
		"sh (line 1): every 1h (provisional name)\n", "sh:2 (line 2): every 1h (provisional name)\n",
		"alone (line 3): every 1h (provisional name)\n", "own (line 5): every 1h\n",
	} {
		if !strings.Contains(out, want) || strings.Contains(errs, "sh:2") {
			t.Errorf("want %q, and no name in a warning:\n%s%s", want, out, errs)
		}
	}
}

func TestCronKeepsGeneratedNames(t *testing.T) {
	database := "sqlite://" + filepath.Join(t.TempDir(), "shared.db")
	// Each command appends its job's name to the file that is named after its argument.
	write := func(dir string, arguments ...string) string {
		cmdtest.WriteFile(t, filepath.Join(dir, "job.sh"), `echo "$ANARCHON_JOB" >>"$1"`)
		var lines string
		for _, argument := range arguments {
			lines += fmt.Sprintf("@every 1s sh job.sh %s\n", argument)
		}
		cmdtest.WriteFile(t, filepath.Join(dir, "jobs"), lines)
		return dir
	}

	stopAndCheck := func(p *cronProcess, want map[string]string) {
		t.Helper()
		for argument := range want {
			p.awaitLines(argument, 1)
		}
		p.Signal(syscall.SIGTERM)
		p.AwaitSuccess()

		for argument, name := range want {
			if got := slices.Compact(strings.Fields(p.read(argument))); !slices.Equal(got, []string{name}) {
				t.Errorf("%s ran as %q, want only %s", argument, got, name)
			}
		}
	}

	first := startCronProcess(t, write(t.TempDir(), "invoices", "purge"), nil, "-store", database)
	first.awaitLines("invoices", 1)

	// A line that a reload adds gets a new number, although it comes first.
	write(first.dir, "archive", "invoices", "purge")
	first.Signal(syscall.SIGHUP)
	if added := first.awaitLog("crontab reloaded")["added"]; added != "sh:3" {
		t.Errorf("the reload added %v, want sh:3", added)
	}
	stopAndCheck(first, map[string]string{"invoices": "sh", "purge": "sh:2", "archive": "sh:3"})

	// Another host reads the names from the store. The edited line keeps the name of purge.
	second := startCronProcess(t, write(t.TempDir(), "archive", "invoices", "edited", "added"), nil, "-store", database)
	stopAndCheck(second, map[string]string{"invoices": "sh", "edited": "sh:2", "archive": "sh:3", "added": "sh:4"})
}
