//go:build linux || darwin

package shell

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

const systemShell = "/bin/sh"

// gateScript becomes the command after it has read a line. If this process dies before the
// watchdog is ready, the read fails and the command never starts.
const gateScript = `read -r anarchon_gate && exec "$0" -c "$1"`

func checkPlatform() error {
	if _, err := exec.LookPath(systemShell); err != nil {
		return fmt.Errorf("running commands requires %s; install a shell or use an image that has one: %w", systemShell, err)
	}
	return nil
}

// Run executes c and waits for its process group to end. If the command fails, the error has the
// exit status or signal and the end of stderr.
//
// When ctx is done, the group receives SIGTERM, and SIGKILL after c.KillAfter. The error then wraps
// the cause of ctx, even if the command exits with status 0. Once the shell has exited, ctx no
// longer affects the result.
func (r *Runner) Run(ctx context.Context, c Command) error {
	if ctx.Err() != nil {
		return notStarted(context.Cause(ctx))
	}
	log := r.log.With("job", c.Job)
	out, err := captureOutput(log)
	if err != nil {
		return notStarted(err)
	}
	g, err := r.start(c, out)
	out.closeWriters()
	if err != nil {
		return notStarted(err)
	}
	g.log = log

	var cause error
	if g.waitForShell(ctx) {
		if !g.waitUntilEmpty(ctx, r.linger) {
			log.Warn("command left background processes, which are being stopped")
			g.terminate(c.KillAfter)
		}
	} else {
		cause = context.Cause(ctx)
		g.terminate(c.KillAfter)
	}
	err = g.close()
	out.wait(r.linger)
	if err = runError(cause, err, out.stderrTail.String()); err != nil {
		return &Error{Stdout: out.stdoutTail.String(), Stderr: out.stderrTail.String(), err: err}
	}
	return nil
}

func notStarted(err error) error {
	return &Error{err: fmt.Errorf("command not started: %w", err)}
}

// start starts c in a new process group with a watchdog.
func (r *Runner) start(c Command, out *output) (*group, error) {
	script := gateScript
	if c.Input == "" {
		script += " </dev/null"
	}
	cmd := exec.Command(systemShell, "-c", script, cmp.Or(c.Shell, systemShell), c.Script)
	cmd.Env = append([]string{}, c.Env...) // A nil Env would inherit this process's environment.
	cmd.Stdout, cmd.Stderr = out.stdout, out.stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if c.User != "" {
		if err := setUser(cmd, c.User); err != nil {
			return nil, err
		}
	}
	gateReader, gate, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer gateReader.Close()
	cmd.Stdin = gateReader
	if err := cmd.Start(); err != nil {
		gate.Close()
		return nil, err
	}
	dog, err := startWatchdog(cmd.Process.Pid, r.lifeline)
	if err != nil {
		gate.Close()
		cmd.Wait()
		return nil, err
	}
	g := &group{id: cmd.Process.Pid, shell: cmd.Process, watchdog: dog, lifeline: r.lifeline, exited: make(chan struct{})}
	go func() {
		g.exitErr = cmd.Wait()
		close(g.exited)
	}()
	// If the write fails, the shell exits with an error when the gate is closed.
	go func() {
		gate.WriteString("\n" + c.Input)
		gate.Close()
	}()
	return g, nil
}

// runError combines the cause of a cancellation and the shell's exit error, which may both be nil.
func runError(cause, exit error, stderr string) error {
	err := exit
	switch {
	case cause != nil && exit != nil:
		err = fmt.Errorf("%w (%w)", cause, exit)
	case cause != nil:
		err = fmt.Errorf("%w (exit status 0)", cause)
	}
	if err == nil || stderr == "" {
		return err
	}
	return fmt.Errorf("%w; stderr: %s", err, stderr)
}
