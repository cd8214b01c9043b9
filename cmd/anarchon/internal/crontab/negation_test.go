package crontab

import (
	"strings"
	"testing"
)

func TestJobsFileRejectsDroppedNegation(t *testing.T) {
	const block = "jobs:\n- name: a\n  schedule: every 1h\n  command: "
	for _, c := range []struct {
		text, command string
		errorLine     string // empty if the file is valid
	}{
		{block + "! test -e x && work", "", "4"},
		{block + "!\twork\r\n", "", "4"},
		{block + "\n    ! work", "", "5"},
		{block + "&shared ! work\n- {name: b, schedule: every 1h, command: *shared}", "", "4"},
		{"jobs:\n- {name: a, schedule: every 1h, 'command': ! work}", "", "2"},

		{block + "'! work'", "! work", ""},
		{block + "test ! -e x && ! work", "test ! -e x && ! work", ""},
		{block + "work # command: ! work", "work", ""},
		{block + "|-\n    ! work\n    command: ! work", "! work\ncommand: ! work", ""},
		{"jobs:\n- {name: ! a, schedule: !!str every 1h, command: work}", "work", ""},
	} {
		f, err := parseJobsFile("jobs.yaml", []byte(c.text))
		if c.errorLine != "" {
			want := "jobs.yaml:" + c.errorLine + ": YAML drops the !"
			if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("%q: error = %v, want only %q", c.text, err, want)
			}
			continue
		}

		if err != nil {
			t.Fatalf("%q: %v", c.text, err)
		}
		if got := f.Jobs[0].Command; got != c.command {
			t.Errorf("%q: command = %q, want %q", c.text, got, c.command)
		}
	}
}
