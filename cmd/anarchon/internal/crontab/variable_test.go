package crontab

import (
	"strings"
	"testing"
)

func TestUserVariableWarnsOnlyWithUserColumn(t *testing.T) {
	f := mustParse(t, "USER=reports\n@daily root work", systemCrontab)
	if got := strings.Join(f.Warnings, "\n"); !strings.Contains(got, ":1: USER has no effect") {
		t.Errorf("with a user column, warnings = %q, want one about USER", got)
	}

	f = mustParse(t, "USER=reports\n@daily work", userCrontab)
	if len(f.Warnings) > 0 {
		t.Errorf("without a user column, warnings = %q, want none", f.Warnings)
	}
}
