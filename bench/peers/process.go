package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
)

// process is the parent's handle for a child process.
type process struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    *json.Decoder
	errors *bytes.Buffer
	pids   []int
}

// launch starts a child process of the subject.
func (s subject) launch(ctx context.Context, task task, in instance) (*process, error) {
	text, err := json.Marshal(childConfig{Task: task, Scheduler: s.name, Instance: in})
	if err != nil {
		return nil, err
	}

	p := &process{cmd: exec.CommandContext(ctx, cmp.Or(s.program, "/proc/self/exe")), errors: new(bytes.Buffer)}
	p.cmd.Env = append(os.Environ(), childConfigVariable+"="+string(text))
	p.cmd.Stderr = p.errors
	if p.in, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.out = json.NewDecoder(out)

	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	return p, nil
}

// runTask runs a child process of the subject until it has written its only message.
func (s subject) runTask(ctx context.Context, task task, in instance, message any) error {
	p, err := s.launch(ctx, task, in)
	if err != nil {
		return err
	}

	err = p.out.Decode(message)
	p.stop()
	if err != nil {
		return fmt.Errorf("task %s: %w\n%s", task, err, p.errors)
	}
	return nil
}

// read decodes the child's next message.
func (p *process) read(into any) error {
	if err := p.out.Decode(into); err != nil {
		return fmt.Errorf("reading from an instance: %w\n%s", err, p.errors)
	}
	return nil
}

// starts returns the handler starts since the previous call.
func (p *process) starts() (s []start, err error) {
	if _, err := io.WriteString(p.in, "\n"); err != nil {
		return nil, err
	}
	return s, p.read(&s)
}

// stopTime is how long an instance may take to stop before it is killed.
const stopTime = 20 * time.Second

// stop shuts the instance down gracefully.
func (p *process) stop() {
	p.in.Close()
	kill := time.AfterFunc(stopTime, func() { p.cmd.Process.Kill() })
	defer kill.Stop()
	p.cmd.Wait() // the exit status is not part of the measurement
}

// readCPU returns the total CPU time of the processes since they started.
func readCPU(pids []int) (total time.Duration, err error) {
	for _, pid := range pids {
		cpu, err := rig.ProcessCPU(pid)
		if err != nil {
			return 0, err
		}
		total += cpu
	}
	return total, nil
}
