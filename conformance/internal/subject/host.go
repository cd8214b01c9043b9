package subject

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/sigstop"
	"github.com/anarchon-go/anarchon/storekit"
)

// hostVariable, when set to 1, turns any program that imports this package into a host for one
// plugin. Checks that kill a host need it in a separate process, and the suite's own executable is
// the only program that is sure to be available.
const hostVariable = "ANARCHON_CONFORMANCE_HOST"

func init() {
	if os.Getenv(hostVariable) == "1" {
		if err := hostMain(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
}

// hostTask is the request that a host process reads from standard input.
type hostTask struct {
	Path   string
	Config map[string]any
	Claim  store.ClaimRequest
}

// hostReply is what a host process writes after its claim. It is encoded with gob, because an unset
// status or verdict has no JSON encoding.
type hostReply struct {
	Answer store.ClaimAnswer
	PID    int // of the plugin
}

// hostMain opens the plugin, sends the claim, writes a hostReply, and waits for standard input to
// close.
func hostMain() error {
	var task hostTask
	if err := json.NewDecoder(os.Stdin).Decode(&task); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	c, err := storekit.Open(ctx, storekit.Plugin{Path: task.Path, Config: task.Config})
	if err != nil {
		return err
	}
	defer c.Close()

	a, err := c.Claim(ctx, task.Claim)
	if err != nil {
		return err
	}

	defer io.Copy(io.Discard, os.Stdin)
	return gob.NewEncoder(os.Stdout).Encode(hostReply{Answer: a, PID: c.PID()})
}

// StartHost starts a host process that opens the plugin and sends req.
func (p *Plugin) StartHost(ctx context.Context, namespace string, req store.ClaimRequest) (kit.Host, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}

	h := &hostProcess{cmd: exec.CommandContext(ctx, self)}
	if h.plugin, err = filepath.EvalSymlinks(p.binary); err != nil {
		return nil, err
	}

	h.cmd.Env = append(os.Environ(), hostVariable+"=1")
	h.cmd.Stderr = &h.stderr
	if h.input, err = h.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := h.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := h.cmd.Start(); err != nil {
		return nil, err
	}

	task := hostTask{Path: p.binary, Config: p.Launch(namespace, nil).Config, Claim: req}
	err = json.NewEncoder(h.input).Encode(task)
	if err == nil {
		err = gob.NewDecoder(out).Decode(&h.reply)
	}
	if err != nil {
		closeErr := h.Close() // h.stderr is complete only after Close
		stderr := strings.TrimSpace(h.stderr.String())
		return nil, errors.Join(fmt.Errorf("starting the host process: %w", err), closeErr, errors.New(stderr))
	}
	return h, nil
}

type hostProcess struct {
	cmd    *exec.Cmd
	input  io.WriteCloser
	stderr bytes.Buffer
	reply  hostReply

	plugin string // path of the plugin's binary, with symbolic links resolved
}

func (h *hostProcess) Claimed() store.ClaimAnswer { return h.reply.Answer }

// Kill ends the host as kill -9 does, and waits until it has ended.
func (h *hostProcess) Kill() error {
	if err := h.cmd.Process.Kill(); err != nil {
		return err
	}
	_ = h.cmd.Wait()
	return nil
}

// PluginLives reports whether the plugin's process exists and is not a zombie.
func (h *hostProcess) PluginLives() bool { return sigstop.Alive(h.reply.PID) }

// Close stops the host and waits for it to exit. If the plugin outlives the host, Close kills the
// plugin so that the suite leaks no process.
func (h *hostProcess) Close() error {
	defer h.killOrphan()
	if h.cmd.ProcessState != nil {
		return nil // killed before
	}

	_ = h.input.Close()
	timer := time.AfterFunc(15*time.Second, func() { _ = h.cmd.Process.Kill() })
	defer timer.Stop()
	return h.cmd.Wait()
}

// killOrphan kills the plugin if it is still running. It does nothing unless /proc confirms the
// executable, because the process id may have been reused.
func (h *hostProcess) killOrphan() {
	exe, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", h.reply.PID))
	if err == nil && exe == h.plugin {
		_ = kill(h.reply.PID)
	}
}
