package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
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
	remove func() // deletes the copy of the executable, if there is one
}

func copySelf() (string, error) {
	self, err := os.Open("/proc/self/exe")
	if err != nil {
		return "", err
	}
	defer self.Close()

	to, err := os.CreateTemp("", "peers-")
	if err != nil {
		return "", err
	}

	_, err = io.Copy(to, self)
	err = errors.Join(err, to.Chmod(0o700), to.Close())
	if err != nil {
		os.Remove(to.Name())
	}
	return to.Name(), err
}

// launch starts this program as a child process; see privateCopies.
func launch(ctx context.Context, config childConfig) (*process, error) {
	text, err := json.Marshal(config)
	if err != nil {
		return nil, err
	}

	self := "/proc/self/exe"
	remove := func() {}
	if config.Instance.Index < privateCopies {
		if self, err = copySelf(); err != nil {
			return nil, err
		}
		remove = func() { os.Remove(self) }
	}

	p := &process{cmd: exec.CommandContext(ctx, self), errors: new(bytes.Buffer), remove: remove}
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
		p.remove()
		return nil, err
	}
	return p, nil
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
	p.remove()
}

// usage is the resource use of one or more processes.
type usage struct {
	cpu    time.Duration // since they started
	memory int64         // current bytes; shared pages are counted once
}

func (u usage) plus(v usage) usage { return usage{cpu: u.cpu + v.cpu, memory: u.memory + v.memory} }

// readUsage returns the total resource use of the processes; see proc(5). Memory is optional,
// because reading it is slow.
func readUsage(pids []int, withMemory bool) (total usage, err error) {
	for _, pid := range pids {
		var u usage
		u.cpu, err = rig.ProcessCPU(pid)
		if err == nil && withMemory {
			u.memory, err = rig.ProcessMemory(pid)
		}
		if err != nil {
			return usage{}, err
		}
		total = total.plus(u)
	}
	return total, nil
}
