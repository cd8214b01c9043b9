// Package proc builds programs and runs processes for tests.
package proc

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// Process is a child process of a test. Its output goes to files, so that it never blocks on a
// pipe, and its own children cannot delay its exit.
type Process struct {
	Cmd   *exec.Cmd
	Stdin io.WriteCloser // nil if Cmd.Stdin was set

	t        testing.TB
	dir      string // holds the files "stdout" and "stderr"
	exited   chan struct{}
	nextLine int // index of the line that Line returns next
}

// Start starts cmd, and kills it when the test ends. A failed test logs its standard error.
func Start(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	p := &Process{Cmd: cmd, t: t, dir: t.TempDir(), exited: make(chan struct{})}

	stdout, err := os.Create(filepath.Join(p.dir, "stdout"))
	p.check(err)
	defer stdout.Close()
	stderr, err := os.Create(filepath.Join(p.dir, "stderr"))
	p.check(err)
	defer stderr.Close()

	cmd.Stdout = stdout
	cmd.Stderr = stderr
	if cmd.Stdin == nil {
		p.Stdin, err = cmd.StdinPipe()
		p.check(err)
	}
	p.check(cmd.Start())

	go func() {
		defer close(p.exited)
		_ = cmd.Wait() // AwaitSuccess checks the exit status
	}()

	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("standard error of %s:\n%s", cmd, p.Stderr())
		}
	})
	return p
}

func (p *Process) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatalf("%s: %v", p.Cmd, err)
	}
}

// Stdout returns the complete lines of standard output so far.
func (p *Process) Stdout() string { return p.read("stdout") }

// Stderr returns the complete lines of standard error so far.
func (p *Process) Stderr() string { return p.read("stderr") }

func (p *Process) read(name string) string {
	data, err := os.ReadFile(filepath.Join(p.dir, name))
	p.check(err)
	text := string(data)
	return text[:strings.LastIndexByte(text, '\n')+1]
}

// Await is like [await.Until], but fails the test if the process exits first.
func (p *Process) Await(what string, condition func() bool) {
	p.t.Helper()
	await.Until(p.t, what, func() bool {
		hasExited := p.HasExited() // before the condition is evaluated, so that no output is missed
		isMet := condition()
		if hasExited && !isMet {
			p.t.Fatalf("the process ended with %v while the test waited for: %s", p.Cmd.ProcessState, what)
		}
		return isMet
	})
}

// Line waits for the next line of standard output, and returns it.
func (p *Process) Line() string {
	p.t.Helper()
	p.Await("a line of output", func() bool { return len(p.Unread()) > 0 })
	line := p.Unread()[0]
	p.nextLine++
	return line
}

// Expect fails the test unless the next line of standard output is want.
func (p *Process) Expect(want string) {
	p.t.Helper()
	if got := p.Line(); got != want {
		p.t.Fatalf("the process printed %q, want %q", got, want)
	}
}

// Unread returns the lines of standard output so far that Line has not returned.
func (p *Process) Unread() []string {
	lines := strings.Split(p.Stdout(), "\n")
	return lines[p.nextLine : len(lines)-1]
}

// Signal sends a signal to the process.
func (p *Process) Signal(s os.Signal) {
	p.t.Helper()
	p.check(p.Cmd.Process.Signal(s))
}

// Kill kills the process, if it still runs, and waits for it.
func (p *Process) Kill() {
	_ = p.Cmd.Process.Kill()
	<-p.exited
}

// HasExited reports whether the process has exited.
func (p *Process) HasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// AwaitSuccess waits until the process exits with status 0, and returns its unread lines.
func (p *Process) AwaitSuccess() []string {
	p.t.Helper()
	await.Until(p.t, "the process to exit", p.HasExited)
	if !p.Cmd.ProcessState.Success() {
		p.t.Fatalf("%s ended with %v", p.Cmd, p.Cmd.ProcessState)
	}
	return p.Unread()
}
