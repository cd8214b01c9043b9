package hostprog

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/anarchon-go/anarchon/internal/tail"
)

// Process is an instance as its starter sees it.
type Process struct {
	*os.Process
	Input io.WriteCloser // its end makes the instance stop, so that none outlives its starter
	Log   *tail.Buffer   // its last words on standard error
	Gone  chan struct{}  // closed when it has ended, and all of it was told
}

// Self is the command that starts this program once more.
func Self(args ...string) *exec.Cmd {
	self, err := os.Executable()
	if err != nil {
		self = os.Args[0]
	}
	return exec.Command(self, args...)
}

// Start starts an instance. said is called for each of its lines, in order, and then ended.
func Start(cmd *exec.Cmd, said func(Line), ended func(error)) (p *Process, err error) {
	p = &Process{Log: &tail.Buffer{Keep: 4 << 10}, Gone: make(chan struct{})}
	cmd.SysProcAttr, cmd.Stderr = ownGroup, p.Log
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
				said(l)
			}
		}
		ended(cmd.Wait())
	}()
	return p, nil
}

// IsGone reports whether the process has ended, and waits for it so long.
func (p *Process) IsGone(within time.Duration) bool {
	select {
	case <-p.Gone:
	case <-time.After(within):
	}
	select {
	case <-p.Gone:
		return true
	default:
		return false
	}
}

// UntilEOF returns a context that is done when r ends: whoever started this
// process is gone.
func UntilEOF(ctx context.Context, r io.Reader) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		_, _ = io.Copy(io.Discard, r)
	}()
	return ctx
}
