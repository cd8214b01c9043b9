//go:build windows

package windowstest

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

var programs = flag.String("programs", "", "`directory` with the programs that scripts/windows.sh builds")

func TestDemo(t *testing.T) {
	wantText(t, anarchon(t, t.TempDir(), "demo", "-for", "20s"), "each by one instance only")
}

func TestCommandsOperateQuickstart(t *testing.T) {
	dir := t.TempDir()
	service := proc.Start(t, command(t, dir, "quickstart"))
	wantText(t, service.Line(), "run of")

	operate := func(args ...string) string {
		return anarchon(t, dir, append(args, "-store", "sqlite:quickstart.db", "-namespace", "hello")...)
	}
	operate("pause", "hello", "-why", "smoke test")
	wantText(t, operate("runs"), "paused")
	operate("resume", "hello")
	operate("doctor")

	// Windows cannot remove a directory that a process still uses.
	service.Kill()
	await.Success(t, "the plugin to release its directory", func() error { return os.RemoveAll(dir) })
}

func TestCertify(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "jobs.yaml"), []byte("jobs: [{name: cleanup, schedule: every 5m}]"), 0o600); err != nil {
		t.Fatal(err)
	}

	output := anarchon(t, dir, "certify", "-store", storeURL(dir), "-config", "create=true", "-jobs", "jobs.yaml")
	wantText(t, output, "SQLite")
}

func TestNewBackend(t *testing.T) {
	dir := t.TempDir()
	anarchon(t, dir, "new-backend", "mine")

	wantText(t, readFile(t, dir, "mine/main.go"), "record.Serve")
}

func TestSuiteReportsWhatItCannotCover(t *testing.T) {
	output := anarchon(t, t.TempDir(), "conform", "sqlite", "-config", "path=store.db", "-run", "^(claim/one-winner|kill/signals|freeze/.*)$")

	wantText(t, output, "1 passed, 0 failed")
	_, notCovered, _ := strings.Cut(output, "NOT COVERED:")
	for _, want := range []string{"kill/signals", "freeze", "time zones"} {
		wantText(t, notCovered, want)
	}
}

func TestSuiteRunsAsGoTest(t *testing.T) {
	dir := t.TempDir()
	plugin := command(t, dir, "anarchon-plugin-sqlite").Path
	suite := command(t, dir, "conformance.test", "-plugin", plugin, "-config", "path=store.db", "-test.run", "TestConformance/claim/one-winner$")

	if output, err := suite.CombinedOutput(); err != nil {
		t.Errorf("%s failed: %v\n%s", suite, err, output)
	}
}

func TestScenariosSayThatTheyNeedUnix(t *testing.T) {
	output, err := command(t, t.TempDir(), "anarchon", "scenarios", "-plugin", "sqlite").CombinedOutput()
	if err == nil {
		t.Error("anarchon scenarios succeeded, want an error")
	}

	wantText(t, string(output), "needs Unix")
}

// command returns a command that runs one of the built programs in dir.
func command(t *testing.T, dir, program string, args ...string) *exec.Cmd {
	t.Helper()
	if *programs == "" {
		t.Skip("the test needs built programs; run scripts/windows.sh")
	}
	path, err := filepath.Abs(filepath.Join(*programs, program+".exe"))
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), path, args...)
	cmd.Dir = dir
	return cmd
}

// anarchon runs the command in dir and returns its output. It ends the test if the command fails.
func anarchon(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := command(t, dir, "anarchon", args...)
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s failed: %v\n%s", cmd, err, output)
	}
	return string(output)
}

func wantText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("want %q in:\n%s", want, got)
	}
}
