//go:build linux || darwin

package shell

import (
	"os/exec"
	"runtime"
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

// The reports are those of bash 5.3, which the host may not have.
func TestShortReportIsNotQuoted(t *testing.T) {
	f := newFixture(t)
	for _, c := range []struct{ script, report, want string }{
		{"dump -pSECRET|gzip", "Terminated                 dump -pSECRET | gzip", "Terminated"},
		{"dump -pSECRET|gzip", "Done                       dump -pSECRET | gzip", "Done"},
		{"dump -pSECRET|gzip", "Exit 1                     dump -pSECRET | gzip", "Exit 1"},
		{"dump >x -pSECRET", "User defined signal 1      dump -pSECRET > x", "User defined signal 1"},
		{"dump -pSECRET", "Quit                       (core dumped) dump -pSECRET", "Quit"},
		{"dump -pSECRET", "Complété                 dump -pSECRET", "Complété"},
		{"dump -pSECRET", "50%Terminated                 dump -pSECRET", "50%Terminated"},
		{"dump |& send SECRET", "Terminated                 dump 2>&1 | send SECRET", "Terminated"},
		{"dump <<END\nSECRET\nEND", "Terminated                 dump <<END\nSECRET\nEND", "Terminated"},
		{`eval "$DUMP"`, "Terminated                 dump -pSECRET", "Terminated"},
	} {
		err := f.run(Command{
			Script: `printf 'earlier\n%s\n' "$(printenv REPORT)" >&2; exit 1` + "\n" + c.script,
			Env:    []string{"PATH=/usr/bin:/bin", "REPORT=" + c.report, "DUMP=dump -pSECRET"},
		})
		if err == nil {
			t.Fatalf("%q: the command succeeded", c.report)
		}
		if strings.Contains(err.Error(), "SEC") {
			t.Errorf("%q: the error quotes the command: %v", c.report, err)
		}
		for _, want := range []string{"earlier", c.want + seeLog} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%q: the error lacks %q: %v", c.report, want, err)
			}
		}
	}
}

func TestOtherMessagesAreNotTakenForShortReport(t *testing.T) {
	for _, message := range []string{
		"Terminated                 pg_dump app", // the report of the script
		"Terminated                 3 sessions",
		"Database                   app",
		"Command         backup app",
		"                           backup app",
	} {
		stderr := message + "\ndisk full"
		if got := hideShortReport(stderr, Command{Script: "backup app"}); got != stderr {
			t.Errorf("%q became %q, want no change", stderr, got)
		}
	}
}

// Allocated bytes stand in for time, which would depend on the machine.
func TestShortReportFilterSplitsTheScriptOnce(t *testing.T) {
	c := Command{Script: strings.Repeat("backup app\n", 5000)}
	allocated := func(rows int) uint64 {
		stderr := strings.Repeat("Database                   other rows\n", rows)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		hideShortReport(stderr, c)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}

	if one, many := allocated(1), allocated(50); many > 3*one {
		t.Errorf("50 rows allocate %d bytes, want at most three times the %d of one row", many, one)
	}
}
