package crontab

import (
	"fmt"
	"strings"
	"testing"
)

// redirects maps commands to whether they use the operator &>.
var redirects = map[string]bool{
	`a &>/dev/null`:               true,
	`a&>log`:                      true,
	`a 'b' &>> 'log'`:             true,
	`a >/dev/null 2&>1`:           true,
	`a && b &>log`:                true,
	`a "it's" &>log # it's`:       true,
	`a "$(date "+x")" &>log`:      true,
	`a $# b#c \\&>log`:            true,
	`a $((1<<2)) &>log`:           true,
	"# it's a comment\na &>log\n": true,

	`a >/dev/null 2>&1`:            false,
	`a >&2`:                        false,
	`a && >stamp`:                  false,
	`a &&>stamp`:                   false,
	`a & >stamp`:                   false,
	`a \&>log`:                     false,
	`a &\>`:                        false,
	`a 'b&'>log`:                   false,
	`bash -c 'a &>log'`:            false,
	`bash -c "a \"b\" &>log"`:      false,
	`a "$(bash -c "b &>log")"`:     false,
	`a # &>log`:                    false,
	`a;# &>log`:                    false,
	"# a &>log\nb":                 false,
	"bash -c \"a \\\n&>log\"":      false,
	"bash <<'END'\na &>log\nEND\n": false,
}

func checkRedirectWarning(t *testing.T, command string, warnings []string, want bool) {
	t.Helper()
	if got := len(warnings) > 0; got != want {
		t.Errorf("%q: warnings = %q, want a warning: %t", command, warnings, want)
	}
	for _, warning := range warnings {
		if !strings.Contains(warning, ":2: the command contains &>") {
			t.Errorf("%q: warning = %q, want one about &> in line 2", command, warning)
		}
	}
}

func TestCrontabWarnsAboutBashRedirect(t *testing.T) {
	for variable, mayBeDash := range map[string]bool{
		"":                    true,
		"SHELL=/usr/bin/dash": true,
		"SHELL=/bin/bash":     false,
		"SHELL=/bin/zsh":      false,
	} {
		for command, hasOperator := range redirects {
			if strings.Contains(command, "\n") {
				continue // only a jobs file has commands of several lines
			}
			f := mustParse(t, variable+"\n@daily "+command, userCrontab)
			checkRedirectWarning(t, variable+" "+command, f.Warnings, mayBeDash && hasOperator)
		}
	}
}

func TestJobsFileWarnsAboutBashRedirect(t *testing.T) {
	for command, want := range redirects {
		text := fmt.Sprintf("jobs:\n- {name: a, schedule: every 1h, command: %q}", command)
		f, err := parseJobsFile("jobs.yaml", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		checkRedirectWarning(t, command, f.Warnings, want)
	}
}
