//go:build linux || darwin

package shell

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// scriptVariable makes the test binary act as a scheduler that runs the script in the variable.
const scriptVariable = "SHELL_TEST_SCRIPT"

func TestMain(m *testing.M) {
	script := os.Getenv(scriptVariable)
	if script == "" {
		os.Exit(m.Run())
	}

	RunAsInit()
	r, err := New(slog.Default())
	if err == nil {
		err = r.Run(context.Background(), Command{Script: script, Env: os.Environ()})
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		os.Exit(exit.ExitCode())
	}
	panic(err)
}

// fixture is a Runner and a directory, which scripts know as $DIR.
type fixture struct {
	*testing.T
	runner *Runner
	dir    string
}

func newFixture(t *testing.T) fixture {
	f := fixture{T: t, dir: t.TempDir()}
	log, err := os.Create(filepath.Join(f.dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	if f.runner, err = New(slog.New(slog.NewTextHandler(log, nil))); err != nil {
		t.Fatal(err)
	}

	f.runner.linger = time.Hour
	t.Cleanup(func() {
		f.runner.Close()
		log.Close()
	})
	return f
}

func (f fixture) env() []string { return []string{"DIR=" + f.dir, "PATH=" + os.Getenv("PATH")} }

// background calls run in a goroutine and returns a function that waits for the result.
func (f fixture) background(run func() error) (wait func() error) {
	result := make(chan error, 1)
	go func() { result <- run() }()
	return func() error {
		await.Until(f, "the end of the command", func() bool { return len(result) > 0 })
		return <-result
	}
}

func (f fixture) start(ctx context.Context, c Command) (wait func() error) {
	c.Job = "report"
	c.Env = append(f.env(), c.Env...)
	return f.background(func() error { return f.runner.Run(ctx, c) })
}

func (f fixture) run(c Command) error { return f.start(f.Context(), c)() }

// startScheduler runs script under a Runner in another process.
func (f fixture) startScheduler(script string, attr *syscall.SysProcAttr) (*exec.Cmd, error) {
	cmd := exec.CommandContext(f.Context(), os.Args[0])
	cmd.Env = append(f.env(), scriptVariable+"="+script)
	cmd.SysProcAttr = attr
	return cmd, cmd.Start()
}

func (f fixture) read(name string) string {
	data, _ := os.ReadFile(filepath.Join(f.dir, name))
	return string(data)
}

// pid waits for a script to write a process id to the named file.
func (f fixture) pid(name string) (pid int) {
	await.Success(f, "the file "+name, func() (err error) {
		pid, err = strconv.Atoi(strings.TrimSpace(f.read(name)))
		return err
	})
	return pid
}

func (f fixture) wantLogged(texts ...string) {
	f.Helper()
	for _, text := range texts {
		if log := f.read("log"); !strings.Contains(log, text) {
			f.Errorf("the log lacks %q:\n%s", text, log)
		}
	}
}

func TestRunLogsOutputAndPassesOnlyEnv(t *testing.T) {
	t.Setenv("SECRET", "inherited")
	f := newFixture(t)
	if err := f.run(Command{Script: `cat; echo "$A-$SECRET-"; printf two >&2`, Env: []string{"A=one"}}); err != nil {
		t.Fatal(err)
	}
	f.wantLogged("job=report stream=stdout line=one--\n", "job=report stream=stderr line=two\n")
}

func TestRunReportsFailure(t *testing.T) {
	f := newFixture(t)
	for script, want := range map[string]string{
		"echo out; echo oops >&2; exit 3": "exit status 3; stderr: oops",
		"kill -9 $$":                      "signal: killed",
		"kill -9 0":                       "signal: killed",
	} {
		if err := f.run(Command{Script: script}); err == nil || err.Error() != want {
			t.Errorf("%s: got %v, want %s", script, err, want)
		}
	}

	if err := f.run(Command{Shell: "/missing/shell"}); err == nil || !strings.Contains(err.Error(), "/missing/shell") {
		t.Errorf("got %v, want an error that names the shell", err)
	}
}

func TestRunPassesInputAndReturnsBothStreams(t *testing.T) {
	f := newFixture(t)
	err := f.run(Command{Script: `cat; echo oops >&2; exit 1`, Input: strings.Repeat("x", 1<<17) + "\nend", Slot: time.UnixMilli(1500)})
	failure, ok := errors.AsType[*Error](err)
	if !ok || err.Error() != "exit status 1; stderr: oops" {
		t.Fatalf("got %v, want an *Error without stdout in its text", err)
	}

	if !strings.HasSuffix(failure.Stdout, "x\nend") || len(failure.Stdout) > maxStreamBytes+len("…") {
		t.Errorf("Stdout = %q, want at most the last %d bytes of the input", failure.Stdout, maxStreamBytes)
	}
	if failure.Stderr != "oops" {
		t.Errorf("Stderr = %q, want oops", failure.Stderr)
	}
	f.wantLogged("job=report slot=1970-01-01T00:00:01.5Z stream=stderr line=oops\n")
}

func TestRunKeepsMessageAboveLongStack(t *testing.T) {
	const message, frame = "java.lang.StackOverflowError", "\n\tat com.example.billing.export.CustomerTreeExporter.visitChildren(CustomerTreeExporter.java:118)"
	stderr := strings.Repeat("exported a row\n", 5000) + message + strings.Repeat(frame, 1024)
	err := newFixture(t).run(Command{Script: `cat >&2; exit 1`, Input: stderr})
	failure, ok := errors.AsType[*Error](err)
	if !ok || !strings.HasSuffix(err.Error(), "row\n"+message) {
		t.Fatalf("got %v, want an *Error that ends with the message", err)
	}

	if limit := maxStreamBytes + len("…"); len(failure.Stderr) > limit {
		t.Errorf("Stderr has %d bytes, want at most %d", len(failure.Stderr), limit)
	}
	if !strings.Contains(failure.Stderr, message+frame) || !strings.HasSuffix(failure.Stderr, frame+"\n\t…") {
		t.Errorf("got stderr %q, want the message, the first frames and an ellipsis", failure.Stderr)
	}
}

func TestShellReceivesEnvironmentAsInCron(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip(err)
	}

	f := newFixture(t)
	env := []string{"SHELL=/usr/sbin/nologin", "my.var=kept"}
	for _, shell := range []string{"", bash} {
		if err := f.run(Command{Shell: shell, Script: "env", Env: env}); err != nil {
			t.Fatal(err)
		}
	}
	f.wantLogged(`"SHELL=/bin/sh"`, `"SHELL=`+bash+`"`, `"my.var=kept"`)
}

func TestSyntaxErrorDoesNotQuoteCommand(t *testing.T) {
	f := newFixture(t)
	for _, name := range []string{"sh", "bash", "zsh", "ksh", "mksh", "yash"} {
		shell, err := exec.LookPath(name)
		if err != nil {
			continue
		}
		for _, script := range []string{
			`echo SECRET )`, `echo "SECRET`, `if :; then :; fi SECRET`, `echo "SECRET ${a b}"`, `echo $(echo SECRET`,
			`echo $((SECRET 1))`, `eval 'echo SECRET )'`, `echo ` + strings.Repeat("SECRET ", 5000) + `)`,
		} {
			if err := f.run(Command{Shell: shell, Script: script}); err != nil && strings.Contains(err.Error(), "SECRET") {
				t.Errorf("%s -c %.40q: the error quotes the command: %.200v", name, script, err)
			}
		}
	}

	const others = "psql: syntax error at or near x\n/bin/sh: 1: backup: not found"
	if got := hideSyntaxErrors(others, systemShell); got != others {
		t.Errorf("got %q, want other messages unchanged", got)
	}
}

func TestCancelLetsChildrenCleanUp(t *testing.T) {
	f := newFixture(t)
	ctx, cancel := context.WithCancelCause(t.Context())
	wait := f.start(ctx, Command{KillAfter: time.Hour, Script: `trap 'exit 0' TERM
		sh -c 'trap "sleep 0.2; echo done >$DIR/cleaned; exit" TERM; echo $$ >$DIR/child; while :; do sleep 0.05; done' >/dev/null 2>&1 &
		while :; do sleep 0.05; done`})
	f.pid("child")

	cause := errors.New("lease lost")
	cancel(cause)
	if err := wait(); !errors.Is(err, cause) || !strings.Contains(err.Error(), "exit status 0") {
		t.Errorf("got %v, want the cause and exit status 0", err)
	}
	if f.read("cleaned") == "" {
		t.Error("Run returned before the child had cleaned up")
	}
}

// stubbornScript and its child ignore SIGTERM. It writes their ids to the files "shell" and "child".
const stubbornScript = `trap '' TERM INT; sleep 600 & echo $! >$DIR/child; echo $$ >$DIR/shell; wait`

func TestCancelKillsAfterDelay(t *testing.T) {
	f := newFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	wait := f.start(ctx, Command{KillAfter: 20 * time.Millisecond, Script: stubbornScript})
	child := f.pid("child")

	cancel()
	if err := wait(); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "signal: killed") {
		t.Errorf("got %v, want the cause and the signal", err)
	}
	await.ProcessExit(t, child)
}

func TestDaemonDoesNotDelayRun(t *testing.T) {
	if _, err := exec.LookPath("setsid"); err != nil {
		t.Skip(err)
	}

	f := newFixture(t)
	f.runner.linger = 10 * time.Millisecond
	err := f.run(Command{Script: `setsid sh -c 'trap "echo alive; exit" USR1; echo $$ >$DIR/daemon; while [ -d $DIR ]; do sleep 0.05; done' &
		until [ -s $DIR/daemon ]; do sleep 0.01; done`})
	if err != nil {
		t.Fatal(err)
	}

	syscall.Kill(f.pid("daemon"), syscall.SIGUSR1)
	await.Until(t, "the daemon's output", func() bool { return strings.Contains(f.read("log"), "line=alive") })
}

func TestCommandsEndWithKilledScheduler(t *testing.T) {
	f := newFixture(t)
	// The watchdog must survive SIGTERM to the command's group and SIGKILL to the scheduler's.
	scheduler, err := f.startScheduler(`trap '' TERM; kill 0; `+stubbornScript, &syscall.SysProcAttr{Setpgid: true})
	if err != nil {
		t.Fatal(err)
	}
	shell, child := f.pid("shell"), f.pid("child")

	syscall.Kill(-scheduler.Process.Pid, syscall.SIGKILL)
	scheduler.Wait()
	await.ProcessExit(t, child)
	await.ProcessExit(t, shell)
}

func TestCommandCleansUpAfterKilledScheduler(t *testing.T) {
	f := newFixture(t)
	// Writing to stdout would end the trap with SIGPIPE if nothing kept the pipe open.
	scheduler, err := f.startScheduler(`trap 'echo bye; echo $$ >$DIR/cleaned; exit' TERM; echo $$ >$DIR/shell; while :; do sleep 0.05; done`, nil)
	if err != nil {
		t.Fatal(err)
	}
	f.pid("shell")

	scheduler.Process.Kill()
	scheduler.Wait()
	f.pid("cleaned") // fails unless the trap completes
}

func TestCommandDoesNotStartWithoutWatchdog(t *testing.T) {
	f := newFixture(t)
	f.runner.Close()
	if err := f.run(Command{Script: "echo yes >$DIR/ran"}); err == nil || f.read("ran") != "" {
		t.Errorf("got error %v and output %q, want only an error", err, f.read("ran"))
	}
}

func TestRunAsUser(t *testing.T) {
	account, err := user.Lookup("daemon")
	if err != nil || os.Geteuid() != 0 {
		t.Skip("this test needs root and the account daemon")
	}

	f := newFixture(t)
	script := `echo $(id -u),$(id -g),$HOME,$USER,$LOGNAME`
	if err := f.run(Command{User: "daemon", Script: script, Env: []string{"USER=root"}}); err != nil {
		t.Fatal(err)
	}
	f.wantLogged("line=" + account.Uid + "," + account.Gid + "," + account.HomeDir + ",daemon,daemon\n")

	closed := t.TempDir()
	if err := os.Chmod(closed, 0o750); err != nil {
		t.Fatal(err)
	}
	for home, dir := range map[string]string{"/usr": "/usr", "/missing": "/", closed: "/"} {
		t.Setenv("HOME", home) // The HOME of this process must make no difference.
		if err := f.run(Command{User: "daemon", Script: `echo $HOME,$(pwd)`, Env: []string{"HOME=" + home}}); err != nil {
			t.Fatalf("HOME=%s: %v", home, err)
		}
		f.wantLogged("line=" + home + "," + dir + "\n")
	}
}

func TestUserIsRefused(t *testing.T) {
	if err := CheckUser("no-such-account"); err == nil {
		t.Error("an unknown user was accepted")
	}
	if _, _, err := lookupUser("root", 1000); err == nil || !strings.Contains(err.Error(), "only root") {
		t.Errorf("got %v, want an error because only root can switch users", err)
	}
}

// BenchmarkRun measures a command that does nothing, from its start to the end of its group.
func BenchmarkRun(b *testing.B) {
	r, err := New(slog.New(slog.DiscardHandler))
	if err != nil {
		b.Fatal(err)
	}
	defer r.Close()

	for b.Loop() {
		if err := r.Run(b.Context(), Command{Script: ":"}); err != nil {
			b.Fatal(err)
		}
	}
}
