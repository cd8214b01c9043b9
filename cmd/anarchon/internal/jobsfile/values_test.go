package jobsfile

import (
	"strings"
	"testing"
)

// beforeCommand is a jobs file up to the value of its command, which is on line 4.
const beforeCommand = "jobs:\n- name: a\n  schedule: every 1h\n  command: "

func TestCommandThatYAMLShortensIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		beforeCommand + "! test -e hunter2 && work": "line 4: YAML drops the !",
		beforeCommand + "!\twork\r\n":               "line 4: YAML drops the !",
		beforeCommand + "!hunter2 work":             "line 4: YAML drops the !",
		beforeCommand + "\n    ! work":              "line 5: YAML drops the !",
		beforeCommand + "&shared ! work":            "line 4: YAML drops the !",
		beforeCommand + "&>hunter2 backup":          "line 4: YAML drops the &",
		beforeCommand + "&> /dev/null backup":       "line 4: YAML drops the &",
		beforeCommand + `&>>log "backup"`:           "line 4: YAML drops the &",
		beforeCommand + "&& work":                   "line 4: YAML drops the &",

		"jobs:\n- {name: a, schedule: every 1h, 'command': ! work}":      "line 2: YAML drops the !",
		"jobs:\n- {name: &n ! a, schedule: every 1h, command: *n}":       "line 2: YAML drops the !",
		"jobs:\n- {name: a, schedule: every 1h, <<: {command: && work}}": "line 2: YAML drops the &",
	} {
		_, err := Read(strings.NewReader(text))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error = %v, want %q", text, err, want)
			continue
		}
		if !strings.Contains(err.Error(), "put the whole command in single quotes") {
			t.Errorf("%q: the error has no remedy: %v", text, err)
		}
		if strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: the error quotes the command: %v", text, err)
		}
	}
}

func TestCommandKeepsItsText(t *testing.T) {
	for text, want := range map[string]string{
		beforeCommand + "'! work'":                            "! work",
		beforeCommand + "'&>log backup'":                      "&>log backup",
		beforeCommand + "test ! -e x && ! work &>log":         "test ! -e x && ! work &>log",
		beforeCommand + "work # command: ! work":              "work",
		beforeCommand + "|-\n    ! work\n    command: ! work": "! work\ncommand: ! work",
		beforeCommand + "&Nightly_job-2 work":                 "work",

		"jobs:\n- {name: ! a, schedule: !!str every 1h, command: work}": "work",
	} {
		jobs, err := Read(strings.NewReader(text))
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		if got := jobs[0].Command; got != want {
			t.Errorf("%q: command = %q, want %q", text, got, want)
		}
	}
}

// A new release of the YAML parser may read more of the shell's syntax as its own.
func TestNoLeadingPunctuationIsDropped(t *testing.T) {
	const punctuation = "!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~"
	for _, first := range punctuation {
		for _, second := range punctuation + " " {
			start := string(first) + string(second)
			isComment := first == '#'
			isAnchor := start == "&_" || start == "&-"
			if isComment || isAnchor {
				continue
			}

			for _, command := range []string{start + "log backup", start + " backup"} {
				jobs, err := Read(strings.NewReader(beforeCommand + command))
				if err == nil && jobs[0].Command != command {
					t.Errorf("command = %q, want %q or an error", jobs[0].Command, command)
				}
			}
		}
	}
}
