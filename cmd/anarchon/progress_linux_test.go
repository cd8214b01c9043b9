package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/internal/cli"
)

const (
	eraseBelow      = "\x1b[K\x1b[J"
	certifiedJobs   = "CERTIFIED as declared: 2 jobs"
	observationLine = "] observing the memory window"
)

// certifyInShell returns a shell that runs script, in which "$@" is a certify of several seconds.
func certifyInShell(t *testing.T, script string) *exec.Cmd {
	t.Helper()
	_, path := populatedStore(t, time.Hour)
	certify := quietCommand(t, "certify", path, "-jobs", writeJobs(t, twoJobs))

	shell := exec.Command("sh", append([]string{"-c", script, "sh"}, certify.Args...)...)
	shell.Env = certify.Env
	return shell
}

func TestNoProgressInTheBackground(t *testing.T) {
	t.Parallel()
	term := cmdtest.StartOnTerminal(t, 80, certifyInShell(t, `set -m; "$@" & wait $!`))
	term.Wait()
	wantText(t, term.Raw(), "as declared: 2 jobs")
	wantNoText(t, term.Raw(), observationLine)
	wantNoText(t, term.Raw(), eraseBelow)
}

func TestProgressAppearsInTheForeground(t *testing.T) {
	t.Parallel()
	term := cmdtest.StartOnTerminal(t, 80, certifyInShell(t, `set -m; "$@" & fg >/dev/null`))
	wantScreen(t, term, 80, cli.ExitOK, certifiedJobs)
	wantText(t, term.Raw(), observationLine)
}

func TestProgressInCIIsPlainLines(t *testing.T) {
	t.Parallel()
	term := cmdtest.StartOnTerminal(t, 200, certifyInShell(t, `CI=true "$@"`))
	term.Wait()
	wantText(t, term.Raw(), "certify writes only to namespaces that start with", "as declared: 2 jobs")
	wantNoText(t, strings.ReplaceAll(term.Raw(), "\r\n", "\n"), "\r")
	wantNoText(t, term.Raw(), eraseBelow)
}

// A terminal folds the line of progress into several rows when its window narrows, so erasing one
// row is not enough.
func TestProgressLeavesNothingInANarrowedWindow(t *testing.T) {
	t.Parallel()
	term := cmdtest.StartOnTerminal(t, 100, certifyInShell(t, `CI=false "$@"`))
	term.Await(observationLine)
	term.Resize(30)
	term.Wait()

	raw := term.Raw()
	wantText(t, raw, "\robserving the memor…; ")
	afterProgress := raw[strings.LastIndex(raw, "s left")+len("s left"):]
	if !strings.HasPrefix(afterProgress, eraseBelow) {
		t.Errorf("the progress does not erase the rows below it, but is followed by %q", afterProgress)
	}
}

func TestConformShowsTheFirstFailureImmediately(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cmd := terminalCommand(t, anarchonKit, "conform", "../../conformance/testdata/liar", "-variant", "own-clock",
		"-run", "^(late/bound|memory/age)$", "-report", dir)
	term := cmdtest.StartOnTerminal(t, 80, cmd)
	term.Await("Ctrl-C")
	term.Interrupt()

	_, lines := term.Wait()
	screen := strings.Join(lines, "\n")
	wantText(t, screen, "the plugin did not pass the suite", "report:", "\nFAILED ", "again:", "\nFAIL: ")
	wantNoText(t, screen, "stopped before the verdict")
	if _, err := os.Stat(filepath.Join(dir, "conformance.txt")); err != nil {
		t.Errorf("the report of the failure is missing: %v", err)
	}
	if n := strings.Count(screen, "failure: late/bound: "); n != 1 {
		t.Errorf("the screen shows the observation %d times, want once:\n%s", n, screen)
	}
}
