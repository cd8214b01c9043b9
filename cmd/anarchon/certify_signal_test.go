//go:build unix

package main

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/internal/testkit/sqlitefile"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// startCertify starts certify on thirdParty and a new database, through an optional wrapper such as
// nohup. It returns when certify has written to its namespace, about 5 s before the result.
func startCertify(t *testing.T, behavior string, wrapper ...string) (p *proc.Process, path string) {
	t.Helper()
	if testing.Short() {
		t.Skip("builds the command")
	}
	t.Parallel()

	program, err := anarchon()
	if err != nil {
		t.Fatal(err)
	}

	// Catch the signal, so that certify does not inherit it as ignored if the tests run under nohup.
	// signal.Ignored no longer reports that case after another test has caught the signal.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)

	path = filepath.Join(t.TempDir(), "jobs.db")
	args := slices.Concat(wrapper, []string{program}, thirdPartyArgs(t, behavior, path, "-config", "create=true", "-trust-remove"))
	p = proc.Start(t, exec.Command(args[0], args[1:]...))
	p.Await("the first runs", func() bool { return strings.Contains(p.Stderr(), "after 1 newer run") })
	return p, path
}

// wantNamespaces checks how many namespaces have jobs in a SQLite database.
func wantNamespaces(t *testing.T, path string, want int) {
	t.Helper()
	db := sqlitefile.Open(t, path)

	var got int
	if err := db.QueryRow("SELECT count(DISTINCT namespace) FROM anarchon_job").Scan(&got); err != nil {
		t.Fatal(err)
	}
	if got != want {
		t.Errorf("the database has %d namespaces, want %d", got, want)
	}
}

func TestCertifyCleansUpAfterHangup(t *testing.T) {
	p, path := startCertify(t, "hangs-up")
	p.Signal(syscall.SIGHUP)
	p.Await("the exit", p.HasExited)

	wantExitCode(t, p.Cmd.ProcessState.ExitCode(), cli.ExitNoResult, p.Stderr())
	wantNamespaces(t, path, 0)
}

func TestCertifyCleansUpAfterReaderExits(t *testing.T) {
	tier.Nightly(t, "waits for a whole measurement")
	p, path := startCertify(t, "correct", "sh", "-c", `"$@" 2>&1 | sed '/after 1 newer run/q' >&2`, "sh")
	p.AwaitSuccess()
	wantNamespaces(t, path, 0)
}

func TestCertifyContinuesUnderNohup(t *testing.T) {
	tier.Nightly(t, "waits for a whole measurement")
	p, _ := startCertify(t, "correct", "nohup")
	p.Signal(syscall.SIGHUP)
	p.AwaitSuccess()
}

func TestPrintedRemoveCleansUpAfterKill(t *testing.T) {
	// The plugin kills certify during the verification of Remove, which adds two namespaces.
	p, path := startCertify(t, "kills-host")
	p.Signal(syscall.SIGTERM)
	p.Await("the exit", p.HasExited)
	wantNamespaces(t, path, 3)

	printed := regexp.MustCompile(`-remove \S+-certify-\S+`).FindString(p.Stderr())
	code, _, errs := runCommand(t, thirdPartyArgs(t, "checks-options", path, strings.Fields(printed)...)...)
	wantExitCode(t, code, cli.ExitOK, errs)
	wantNamespaces(t, path, 0)
}
