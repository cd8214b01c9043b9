package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/internal/testkit/sqlitefile"
)

func TestServerTextCannotActOnTerminal(t *testing.T) {
	t.Parallel()
	_, path := populatedStore(t, time.Hour)
	crontab := cmdtest.WriteFile(t, filepath.Join(t.TempDir(), "crontab"), "0 3 * * * true\n")

	for behavior, commands := range map[string][][]string{
		"escapes-in-error": {
			{"doctor"}, {"doctor", "-json"}, {"certify", "-json"}, {"runs"}, {"resume", "n"},
			{"cron", crontab}, {"cron", "-log-format", "json", crontab},
		},
		"escapes-in-warning": {{"doctor"}, {"doctor", "-v"}, {"doctor", "-json"}},
	} {
		for _, args := range commands {
			t.Run(behavior+"/"+args[0], func(t *testing.T) {
				cmd := terminalCommand(t, anarchon, slices.Concat(args, thirdPartyFlags(t, behavior, path))...)
				term := cmdtest.StartOnTerminal(t, 80, cmd)
				term.Wait()
				wantText(t, term.Raw(), `]0;title`, `\u009b2J`)
				for _, control := range []string{"\x1b]", "\a", "\u009b"} {
					wantNoText(t, term.Raw(), control)
				}
			})
		}
	}
}

// The plugin's name ends like a sentence, and the shell would expand the path between double quotes.
func TestPrintedCommandKeepsItsWords(t *testing.T) {
	t.Parallel()
	plugin, path := populatedStore(t, time.Hour)
	renamed := filepath.Join(t.TempDir(), "b\u00a0$HOME.db")
	if _, err := sqlitefile.Open(t, path).Exec("VACUUM INTO ?", renamed); err != nil {
		t.Fatal(err)
	}

	dotted := filepath.Join(t.TempDir(), "plugin.")
	if err := os.Symlink(plugin, dotted); err != nil {
		t.Fatal(err)
	}

	term := cmdtest.StartOnTerminal(t, 40, terminalCommand(t, anarchon, "certify", "-plugin", dotted, "-config", "path="+renamed))
	term.Await("s left")
	term.Interrupt()
	_, lines := term.Wait()

	i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "    anarchon certify") })
	if i < 0 {
		t.Fatalf("the screen lacks the command:\n%s", strings.Join(lines, "\n"))
	}
	words, err := exec.Command("sh", "-c", `anarchon() { printf '%s\n' "$@"; }; `+lines[i]).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", lines[i], err, words)
	}
	wantText(t, string(words), "\n"+dotted+"\n", "\npath="+renamed+"\n", "\n-remove\n")
}

func TestJobNameCannotPoseAsCommand(t *testing.T) {
	t.Parallel()
	_, path := populatedStore(t, time.Hour)
	jobs := writeJobs(t, "jobs:\n- {name: 'x, run `echo hello`', schedule: every 2s, jitter: 1s}\n")

	_, lines := cmdtest.StartOnTerminal(t, 80, quietCommand(t, "doctor", path, "-jobs", jobs)).Wait()
	screen := strings.Join(lines, "\n")
	wantText(t, screen, "REFUSED x, run `echo hello`: breaks")
	wantNoText(t, screen, "    echo hello")
}

func TestWarningKeepsItsCommandOnOneRow(t *testing.T) {
	t.Parallel()
	_, path := populatedStore(t, time.Hour)
	flags := thirdPartyFlags(t, "command-in-warning", path)

	for _, args := range [][]string{{"doctor"}, {"doctor", "-v"}} {
		_, lines := cmdtest.StartOnTerminal(t, 40, terminalCommand(t, anarchon, slices.Concat(args, flags)...)).Wait()
		wantText(t, strings.Join(lines, "\n"), "\n    "+thirdPartyCommand+"\n")
	}

	_, piped, _ := runCommand(t, slices.Concat([]string{"doctor"}, flags)...)
	wantText(t, piped, "\n\t"+thirdPartyCommand+"\n")
}
