package democmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// supervisor starts, kills and stops the demo's instances and processes their events.
type supervisor struct {
	args      []string // command line of each instance
	view      view
	instances map[string]*demoInstance

	events  chan func() // output and exit events of the instances, executed by run
	running int         // number of instance processes

	holders          map[string]string // the instance that ran each attempt
	victim           hostprog.Line     // the "started" event of the run whose holder is killed
	killed, takeover time.Time         // when the victim was killed, and its run taken over; zero until then
	stopped          time.Time         // when the instances were asked to stop; zero until then
	kill, restart    <-chan time.Time  // the timers for the victim's instance; nil unless started
	faults           []string
}

// run runs the instances until ctx is done, then stops them gracefully. Instances that do not stop
// in time are killed.
func (s *supervisor) run(ctx context.Context) error {
	s.instances = map[string]*demoInstance{}
	s.holders = map[string]string{}
	s.events = make(chan func(), 100)
	for _, name := range []string{"A", "B", "C"} {
		s.spawn(name)
	}

	var stopTimeout <-chan time.Time
	end := ctx.Done()
	frames := time.Tick(100 * time.Millisecond)
	for s.running > 0 {
		select {
		case handle := <-s.events:
			handle()
		case now := <-frames:
			s.draw(now)
		case s.killed = <-s.kill:
			s.announce(fmt.Sprintf("kill -9 %s, which runs %s %s", s.victim.Instance, s.victim.Job, clock(s.victim.Slot)))
			inst := s.instances[s.victim.Instance]
			_ = inst.Kill() // an error means that the process has already exited
			inst.state = "killed"
			s.restart = time.After(restartAfter)
		case <-s.restart:
			s.announce("restarting " + s.victim.Instance)
			s.spawn(s.victim.Instance)
		case <-end:
			s.announce("stopping all instances gracefully; running jobs finish first")
			s.stopped = time.Now()
			stopTimeout = time.After(stopWithin)
			end = nil
			s.kill = nil
			s.restart = nil
			for _, inst := range s.instances {
				_ = inst.Input.Close()
			}
		case <-stopTimeout:
			s.fault("%d instances did not stop within %v", s.running, stopWithin)
			for _, inst := range s.instances {
				_ = inst.Kill()
			}
			s.running = 0
		}
	}

	s.view.draw("\n", nil)
	if s.stopped.IsZero() {
		return fmt.Errorf("all instances exited unexpectedly:\n%s", strings.Join(s.faults, "\n"))
	}
	return nil
}

// spawn starts an instance.
func (s *supervisor) spawn(name string) {
	onLine := func(l hostprog.Line) { s.events <- func() { s.handleLine(l) } }
	ended := func(err error) { s.events <- func() { s.handleExit(name, err) } }
	p, err := hostprog.Start(hostprog.Self(append(s.args, "--name", name)...), onLine, ended)
	if err != nil {
		s.fault("cannot start instance %s: %v", name, err)
		return
	}

	s.instances[name] = &demoInstance{Process: p}
	s.running++
}

func (s *supervisor) handleLine(l hostprog.Line) {
	s.instances[l.Instance].record(l)

	// Every run has standbys. Showing them for all jobs would bury the takeover.
	isHidden := l.What == "backup" && l.Job != victimJob
	if text := narrate(l); text != "" && !isHidden {
		s.view.printEvent(text)
	}

	if l.What == "started" { // verify the demo's main point: no attempt runs twice
		attempt := fmt.Sprintf("%s %s, attempt %d", l.Job, clock(l.Slot), l.Attempt)
		if first, twice := s.holders[attempt]; twice {
			s.fault("%s was run by %s and by %s", attempt, first, l.Instance)
		}
		s.holders[attempt] = l.Instance
	}

	if l.Job != victimJob {
		return
	}
	alive := s.killed.IsZero()
	awaitsTakeover := !alive && s.takeover.IsZero()
	switch {
	case l.What == "started" && alive && s.stopped.IsZero():
		s.victim = l
		s.kill = time.After(killAfter)
	case l.What == "succeeded" && alive:
		s.kill = nil // the run finished before the kill
	case l.What == "started" && awaitsTakeover && l.Slot == s.victim.Slot:
		s.takeover = l.At
		s.announce(fmt.Sprintf("takeover %s after the kill; the lease is %v", output.Tenths(l.At.Sub(s.killed)), demoLease))
	}
}

func (s *supervisor) handleExit(name string, err error) {
	s.running--
	switch inst := s.instances[name]; {
	case !s.stopped.IsZero():
		inst.state = "stopped"
	case inst.state != "killed":
		inst.state = "gone"
		s.fault("instance %s exited unexpectedly: %v\n%s", name, err, inst.Log)
	}
}

func (s *supervisor) fault(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.faults = append(s.faults, text)
	s.announce(text)
}

func (s *supervisor) draw(now time.Time) {
	lines := []string{""}
	for _, name := range slices.Sorted(maps.Keys(s.instances)) {
		inst := s.instances[name]
		lines = append(lines, fmt.Sprintf("  %s  pid %-8d %s", name, inst.Pid, inst.status(now)))
	}
	s.view.draw("", append(lines, "Ctrl-C stops"))
}

func (s *supervisor) announce(text string) { s.view.printEvent(sentence(time.Now(), "demo", "", text)) }

// verdict prints a summary of the demo. It returns an error if an instance misbehaved or the
// takeover was late.
func (s *supervisor) verdict(out io.Writer) error {
	if len(s.faults) > 0 {
		return fmt.Errorf("%s", strings.Join(s.faults, "\n"))
	}

	fmt.Fprintf(out, "%d runs were started, each by one instance only.\n", len(s.holders))
	switch {
	case s.killed.IsZero():
		fmt.Fprintf(out, "No holder was killed: the %s job did not run long enough. Try -for 60s.\n", victimJob)
	case !s.takeover.IsZero():
		fmt.Fprintf(out, "%s was killed while it ran %s %s; a standby took the run over %s later (lease %v, heartbeat %v).\n",
			s.victim.Instance, s.victim.Job, clock(s.victim.Slot), output.Tenths(s.takeover.Sub(s.killed)), demoLease, demoHeartbeat)
	case s.stopped.Sub(s.killed) > takeoverWithin:
		return errors.New("the killed holder's run was not taken over in time")
	default:
		fmt.Fprintln(out, "The demo ended before the killed holder's lease expired.")
	}
	return nil
}
