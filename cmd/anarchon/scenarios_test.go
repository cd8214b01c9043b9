//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Invalid flags are rejected before any scenario runs.
func TestScenarioFlags(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"-chaos", "-1s"}, "-chaos is -1s"},
		{[]string{"-takeovers", "-3"}, "-takeovers is -3"},
		{[]string{"-chaos", "1m", "-takeovers", "3"}, "exclude each other"},
		{[]string{"-chaos", "1m", "-report", "r"}, "apply only to scenarios"},
		{[]string{"-parallel", "0"}, "-parallel is 0"},
		{[]string{"-only", "1", "-report", file}, "-report: cannot write the report to " + file},
		{[]string{"-only", "1", "-pictures", filepath.Join(file, "p")}, "-pictures: cannot write the report"},
	} {
		code, _, errs := runCommand(t, append([]string{"scenarios"}, c.args...)...)
		if code != 2 || !strings.Contains(errs, c.want) {
			t.Errorf("%q: exit code %d: %s; want 2 and %q", c.args, code, errs, c.want)
		}
	}

	if code, _, errs := runCommand(t, "conform", "./nosuch", "-report", file); code != 2 || !strings.Contains(errs, "-report: cannot write the report") {
		t.Errorf("conform: exit code %d: %s", code, errs)
	}
}
