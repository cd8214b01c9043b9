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
	c.Job, c.Env = "report", append(f.env(), c.Env...)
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

func TestLeftoversAreStopped(t *testing.T) {
	f := newFixture(t)
	f.runner.linger = 10 * time.Millisecond
	if err := f.run(Command{KillAfter: time.Hour, Script: `sleep 600 & echo $! >$DIR/child`}); err != nil {
		t.Error(err)
	}
	await.ProcessExit(t, f.pid("child"))
	f.wantLogged("command left background processes")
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

func TestWatchdogIsReplaced(t *testing.T) {
	f := newFixture(t)
	wait := f.start(t.Context(), Command{Script: stubbornScript})
	shell, child := f.pid("shell"), f.pid("child")
	for _, pid := range groupMembers(shell) {
		if pid != shell && pid != child {
			syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	await.Until(t, "a new watchdog", func() bool { return strings.Contains(f.read("log"), "was restarted") })
	f.runner.Close()
	if err := wait(); err == nil {
		t.Error("the command succeeded although the Runner was closed")
	}
	await.ProcessExit(t, child)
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
	c := Command{User: "daemon", Script: `echo $(id -u),$(id -g),$HOME,$USER,$LOGNAME`}
	for _, home := range []string{os.Getenv("HOME"), "/custom"} {
		c.Env = []string{"USER=root", "HOME=" + home}
		if err := f.run(c); err != nil {
			t.Fatal(err)
		}
	}
	ids := "line=" + account.Uid + "," + account.Gid + ","
	f.wantLogged(ids+account.HomeDir+",daemon,daemon\n", ids+"/custom,daemon,daemon\n")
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
