package crontab

import (
	"strings"
	"testing"
)

func TestJobsFileWarnsAboutDroppedNegation(t *testing.T) {
	const block = "jobs:\n- name: a\n  schedule: every 1h\n  command: "
	for _, c := range []struct {
		text, command string
		warningLine   string // empty if there is no warning
	}{
		{block + "! test -e x && work", "test -e x && work", "4"},
		{block + "!\twork\r\n", "work", "4"},
		{block + "\n    ! work", "work", "5"},
		{block + "&shared ! work\n- {name: b, schedule: every 1h, command: *shared}", "work", "4"},
		{"jobs:\n- {name: a, schedule: every 1h, 'command': ! work}", "work", "2"},

		{block + "'! work'", "! work", ""},
		{block + "test ! -e x && ! work", "test ! -e x && ! work", ""},
		{block + "work # command: ! work", "work", ""},
		{block + "|-\n    ! work\n    command: ! work", "! work\ncommand: ! work", ""},
		{"jobs:\n- {name: ! a, schedule: !!str every 1h, command: work}", "work", ""},
	} {
		f, err := parseJobsFile("jobs.yaml", []byte(c.text))
		if err != nil {
			t.Fatalf("%q: %v", c.text, err)
		}
		if got := f.Jobs[0].Command; got != c.command {
			t.Errorf("%q: command = %q, want %q", c.text, got, c.command)
		}

		var want string
		if c.warningLine != "" {
			want = "jobs.yaml:" + c.warningLine + ": YAML drops the !"
		}
		switch got := strings.Join(f.Warnings, "\n"); {
		case !strings.HasPrefix(got, want):
			t.Errorf("%q: warnings = %q, want %q", c.text, got, want)
		case want == "" && got != "", len(f.Warnings) > 1:
			t.Errorf("%q: too many warnings: %q", c.text, got)
		}
	}
}
