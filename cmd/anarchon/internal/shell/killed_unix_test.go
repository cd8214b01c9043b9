//go:build linux || darwin

package shell

import (
	"os/exec"
	"strings"
	"testing"
)

func TestKilledCommandIsNotQuoted(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip(err)
	}

	const killed = `sh -c 'printf unfinished >&2; kill -KILL $$'`
	f := newFixture(t)
	for name, script := range map[string]string{
		"assignment":          `SECRET=1 ` + killed + ` >/dev/null 2>&1 && true`,
		"start of a pipeline": `set -o pipefail; ` + killed + ` SECRET | cat`,
		"rest of a pipeline":  `set -o pipefail; SECRET=1 true | ` + killed + ` | SECRET=1 cat`,
		"function":            `f() { ` + killed + ` SECRET; }; f && true`,
		"here-document":       killed + " <<END && true\nSECRET\nEND\n",
		"quoted newline":      killed + ` $'a\nSECRET' && true`,
		"loop":                `for i in 1; do : SECRET; done | ` + killed + ` && true`,
		"nested shell":        `bash -c 'sh -c "printf unfinished >&2; kill -KILL \$\$" SECRET && true'`,
	} {
		err := f.run(Command{Shell: bash, Script: "echo earlier >&2; " + script})
		if err == nil {
			t.Fatalf("%s: the command succeeded", name)
		}
		if strings.Contains(err.Error(), "SEC") {
			t.Errorf("%s: the error quotes the command: %v", name, err)
		}
		for _, want := range []string{"earlier", "Killed"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: the error lacks %q: %v", name, want, err)
			}
		}
	}
	f.wantLogged("SECRET")
}

func TestOtherMessagesAreNotTakenForKilledCommand(t *testing.T) {
	f := newFixture(t)
	for _, message := range []string{
		"/opt/backup.sh: line 7:  4242 Killed                  pg_dump app",
		"/bin/sh: 1: backup: not found",
		"/bin/bash: line 1: 4242: command not found",
		"/bin/bash: line 1: kill: (4242) - No such process",
		"environment: prod-1: 3 hosts are unreachable since noon",
	} {
		err := f.run(Command{Script: `echo "$MESSAGE" >&2; exit 1`, Env: []string{"MESSAGE=" + message}})
		if err == nil || !strings.HasSuffix(err.Error(), message) {
			t.Errorf("error = %v, want one that ends with %q", err, message)
		}
	}
}

// bash quotes an invalid expression where it otherwise has a process id.
func TestArithmeticErrorIsNotTakenForKilledCommand(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip(err)
	}

	f := newFixture(t)
	for _, script := range []string{"echo $((1 SECRET))", "echo $((86400 * 9SECRET))"} {
		err := f.run(Command{Shell: bash, Script: script})
		if err == nil || strings.Contains(err.Error(), "SEC") {
			t.Errorf("%s: error = %v, want one that does not quote the command", script, err)
		}
	}
}
