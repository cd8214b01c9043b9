package scenarios

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
	"github.com/anarchon-go/anarchon/internal/harness/sigstop"
)

// host is an instance's process.
type host struct {
	*hostprog.Process
	lane   string // "A"
	starts int    // how many times the lane has been started, including this time
	frozen bool
}

// name is "A", and "A.2" for its second start.
func (h *host) name() string {
	return pick(h.starts > 1, fmt.Sprintf("%s.%d", h.lane, h.starts), h.lane)
}

// lanes are the base names of instances. An instance keeps its lane across restarts.
var lanes = []string{"A", "B", "C", "D", "E"}

// laneOf returns the lane of an instance name. It strips the restart suffix, such as ".2", and the
// timestamp that ends holder names in the store.
func laneOf(instance string) string {
	lane, _, _ := strings.Cut(hostprog.NameOf(instance), ".")
	return lane
}

// start starts or restarts the instance in a lane.
func (p *Play) start(lane string) error {
	h := &host{lane: lane, starts: 1}
	if before := p.hosts[lane]; before != nil {
		if !before.IsGone(0) {
			return fmt.Errorf("%s is already running", lane)
		}
		h.starts += before.starts
	}

	plugin := p.plugin(lane)
	t := p.rec.Timing
	c := hostConfig{
		Path:    plugin.Path,
		Options: plugin.Config,
		Config: hostprog.Config{
			Name:      h.name(),
			Jobs:      p.rec.Jobs,
			Lease:     t.Lease,
			Heartbeat: t.Heartbeat,
			Jitter:    t.Jitter,
			Stop:      t.Stop,
		},
	}
	if p.scenario.Host != nil {
		p.scenario.Host(lane, &c.Config, t)
	}

	cmd := p.stage.host()
	cmd.Env = append(cmd.Environ(), "RUNTIME_DIRECTORY="+p.dir)
	p.recordAct(lane, "start")
	onExit := func(error) { p.recordAct(lane, "ended") }
	var err error
	h.Process, err = hostprog.Start(cmd, p.recordLine, onExit)
	if err != nil {
		return fmt.Errorf("instance %s failed to start: %w", c.Name, err)
	}
	p.hosts[lane] = h

	if err := json.NewEncoder(h.Input).Encode(c); err != nil {
		return errors.Join(p.kill(h), fmt.Errorf("instance %s exited immediately: %w\n%s", c.Name, err, h.Log))
	}
	return nil
}

// alive returns the instances whose processes are running.
func (p *Play) alive() (hosts []*host) {
	for _, lane := range lanes {
		if h := p.hosts[lane]; h != nil && !h.IsGone(0) {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// signal sends s to the hosts and records the action. It ignores processes that have already
// exited.
func (p *Play) signal(s syscall.Signal, act string, hosts ...*host) error {
	for _, h := range hosts {
		p.recordAct(h.lane, act)
		if err := h.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
			return err
		}
	}
	return nil
}

// awaitExit waits for the hosts to exit, and kills any that take longer than within.
func awaitExit(within time.Duration, hosts ...*host) (err error) {
	for _, h := range hosts {
		if !h.IsGone(within) {
			err = errors.Join(err, fmt.Errorf("%s did not end within %v\n%s", h.name(), within, h.Log), h.Kill())
			<-h.Gone
		}
	}
	return err
}

// kill ends an instance as kill -9 does.
func (p *Play) kill(h *host) error {
	err := p.signal(syscall.SIGKILL, "kill -9", h)
	return errors.Join(err, awaitExit(stepTimeout, h))
}

func (p *Play) killAll() error {
	err := p.signal(syscall.SIGKILL, "kill -9", p.alive()...)
	return errors.Join(err, awaitExit(stepTimeout, p.alive()...))
}

// stop sends SIGTERM to an instance.
func (p *Play) stop(h *host) error { return p.signal(syscall.SIGTERM, "SIGTERM", h) }

// stopAll thaws and stops all instances gracefully, and waits for them to exit.
func (p *Play) stopAll() (err error) {
	for _, h := range p.alive() {
		err = errors.Join(err, p.thaw(h), p.stop(h))
	}
	return errors.Join(err, awaitExit(p.rec.Timing.Stop+stepTimeout, p.alive()...))
}

// pluginOf returns the process id of an instance's plugin, 0 if none is known.
func (p *Play) pluginOf(h *host) (pid int) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, l := range p.rec.Lines {
		if l.What == "plugin" && l.Instance == h.name() {
			pid = l.PID
		}
	}
	return pid
}

// freeze sends SIGSTOP to an instance and its plugin, to simulate a suspended machine.
func (p *Play) freeze(h *host) error {
	p.recordAct(h.lane, "SIGSTOP")
	h.frozen = true

	err := sigstop.Freeze(h.Pid)
	if pid := p.pluginOf(h); pid != 0 {
		_ = sigstop.Freeze(pid) // it may just have died
	}
	return err
}

// thaw resumes a frozen instance and its plugin.
func (p *Play) thaw(h *host) error {
	if !h.frozen || h.IsGone(0) {
		return nil
	}

	p.recordAct(h.lane, "SIGCONT")
	h.frozen = false
	if pid := p.pluginOf(h); pid != 0 {
		_ = sigstop.Thaw(pid)
	}
	return sigstop.Thaw(h.Pid)
}

// pluginProcess is the plugin of an instance.
type pluginProcess struct {
	sigstop.Process
	instance string
}

// orphans finds the plugins that outlived their instances, which have all ended. It counts
// polls instead of reading the clock, so that a stall extends the wait and cannot explain an orphan.
func (p *Play) orphans() error {
	const interval = 10 * time.Millisecond
	polls := stepTimeout / interval

	p.mu.Lock()
	plugins := p.plugins
	p.mu.Unlock()

	for _, plugin := range plugins {
		for plugin.Alive() {
			polls--
			if polls < 0 {
				return safetyErrorf("the plugin of %s (process %d) is still running after its host exited", plugin.instance, plugin.PID)
			}
			time.Sleep(interval)
		}
	}
	return nil
}
