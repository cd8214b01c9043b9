package hostprog

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// Process is a handle to an instance that runs as a child process.
type Process struct {
	*os.Process
	Input io.WriteCloser       // closing it stops the instance, so the instance cannot outlive its parent
	Log   *textutil.TailBuffer // the end of the instance's standard error
	Gone  chan struct{}        // closed after the process has exited and all callbacks have returned
}

// Self returns a command that runs this program again.
func Self(args ...string) *exec.Cmd {
	self, err := os.Executable()
	if err != nil {
		self = os.Args[0]
	}
	return exec.Command(self, args...)
}

// Start starts an instance. It calls onLine for each line of output, in order, and then onExit.
func Start(cmd *exec.Cmd, onLine func(Line), onExit func(error)) (p *Process, err error) {
	p = &Process{Log: &textutil.TailBuffer{Keep: 4 << 10}, Gone: make(chan struct{})}
	cmd.SysProcAttr = ownGroup
	cmd.Stderr = p.Log

	if p.Input, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}

	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p.Process = cmd.Process

	go func() {
		defer close(p.Gone)
		lines := bufio.NewScanner(out)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			if l, err := ParseLine(lines.Bytes()); err == nil {
				onLine(l)
			}
		}
		onExit(cmd.Wait())
	}()
	return p, nil
}

// IsGone waits up to within for the process to exit, and reports whether it has.
func (p *Process) IsGone(within time.Duration) bool {
	select {
	case <-p.Gone:
	case <-time.After(within):
	}

	// Check again, because select chooses at random if both cases are ready.
	select {
	case <-p.Gone:
		return true
	default:
		return false
	}
}

// UntilEOF returns a context that is canceled when r ends. On standard input, that means that the
// parent process has exited or wants this one to stop.
func UntilEOF(ctx context.Context, r io.Reader) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		_, _ = io.Copy(io.Discard, r)
	}()
	return ctx
}
