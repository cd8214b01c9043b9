package upgradetest

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A command of the generated crontabs is a prefix, a wrapper and a program. Besides what the
// releases recognize, the lists have what a later version might be tempted to recognize.
var (
	commandPrefixes = []string{
		"", "A=1 ", `A="x y" `, "A=$(b) ", "cd /srv && ", "cd /srv; ", "test -x /a && ", "[ -e /a ] || ", "command -v a >/dev/null && ", "sleep 5; ",
		"export A=1; ", "set -e; ", "umask 077; ", "source /a; ", ". /a; ",
		"if true; then ", "for a in b; do ", "{ ", "(", "! ", ">/log ", "echo a | ", "ulimit -n 9; ",
	}
	commandWrappers = []string{
		"", "chronic ", "env -i A=1 ", "env -u A ", "exec ", "/usr/bin/flock -n -w 5 /run/a ", "flock /run/a -c ", "ionice -c3 ", "nice -n 10 ", "/opt/nice ",
		"nohup ", "sudo -u app ", "sudo -i ", "timeout -k 5 1h ", "nice ionice -c 3 ", "time ", "setsid ",
		"runuser -u app -- ", "sh -c ", "bash ", "python3 ", "docker exec a ",
	}
	commandPrograms = []string{
		"backup", "/opt/bin/backup.sh --all", "./a-b_c+d >/dev/null 2>&1", "$HOME/bin/a", "~/bin/a", `"${HOME}/a" b`, "'/opt/a b'", "$A", "αναφορά", "a:b",
		strings.Repeat("a", 48), strings.Repeat("a", 49), "mail%text", "",
	}
)

// numberedJobs have the same programs, so their names depend on each other. USER stands for the
// user field of a system crontab.
const numberedJobs = `@daily USER curl b
@hourly USER curl a
@weekly USER curl a
0 3 * * * USER curl a
*/5 * * * * USER curl a
@every 90m USER curl a
@daily OTHER curl a
@daily USER curl a
# anarchon: name=curl:2
@daily USER wget
# anarchon: name=rsync
@daily USER a
@daily USER rsync
A=1
@daily USER curl a
CRON_TZ=Europe/Athens
0 3 * * * USER curl a
`

var checkedJob = regexp.MustCompile(`(?m)^(.+) \(line (\d+)\): `)

// TestCrontabNames checks that the jobs of a crontab get the names that a release generated. The
// names are keys in the store, so a renamed job would lose its pause and run on old and new hosts.
func TestCrontabNames(t *testing.T) {
	t.Parallel()
	var generated strings.Builder
	for _, program := range commandPrograms {
		for _, prefix := range commandPrefixes {
			for _, wrapper := range commandWrappers {
				// Only one program gets every combination of a prefix and a wrapper.
				isSampled := prefix == "" || wrapper == "" || program == "backup"
				if command := prefix + wrapper + program; command != "" && isSampled {
					fmt.Fprintln(&generated, "@daily", command)
				}
			}
		}
	}

	compareCrontabNames(t, previous, generated.String())
	compareCrontabNames(t, previous, strings.NewReplacer("USER ", "", "OTHER ", "").Replace(numberedJobs))
	compareCrontabNames(t, previous, strings.NewReplacer("USER", "root", "OTHER", "nobody").Replace(numberedJobs), "-system")
}

func compareCrontabNames(t *testing.T, release *version, crontab string, flags ...string) {
	t.Helper()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "crontab"), crontab)
	lines := strings.Split(crontab, "\n")

	names := func(v *version) facts {
		found := facts{}
		out := run(t, dir, v.command(t), slices.Concat([]string{"cron", "-check", "-tz", "UTC"}, flags, []string{"crontab"})...)
		for _, m := range checkedJob.FindAllStringSubmatch(out, -1) {
			n := must(strconv.Atoi(m[2]))(t)
			found[fmt.Sprintf("line %d, %s", n, lines[n-1])] = m[1]
		}
		return found
	}

	want := names(release)
	if len(want) < strings.Count(crontab, "@") {
		t.Fatalf("the release printed only %d jobs", len(want))
	}

	broken := brokenFacts(want, names(current))
	for _, text := range broken[:min(len(broken), 10)] {
		t.Error(text)
	}
}
