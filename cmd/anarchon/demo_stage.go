package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/internal/hostprog"
)

// stage starts, kills and stops the instances and follows what they say.
type stage struct {
	args  []string // of each instance
	view  view
	lanes map[string]*lane

	news     chan func() // what instances say, and their ends, to be taken in by play
	running  int
	stopping bool

	runners          map[string]string // who ran each attempt
	victim           hostprog.Line     // the start of the run that loses its runner
	killed, takeover time.Time
	kill, restart    <-chan time.Time
	faults           []string
}

// play lets the instances run until ctx is done, stops them gracefully, and kills those that
// don't stop.
func (s *stage) play(ctx context.Context) error {
	s.lanes, s.runners, s.news = map[string]*lane{}, map[string]string{}, make(chan func(), 100)
	for _, name := range []string{"A", "B", "C"} {
		s.spawn(name)
	}
	var tooLate <-chan time.Time
	for end, frames := ctx.Done(), time.Tick(100*time.Millisecond); s.running > 0; {
		select {
		case take := <-s.news:
			take()
		case now := <-frames:
			s.draw(now)
		case s.killed = <-s.kill:
			s.tell(fmt.Sprintf("kill -9 %s, which runs %s %s", s.victim.Instance, s.victim.Job, clock(s.victim.Slot)))
			ln := s.lanes[s.victim.Instance]
			_ = ln.Kill() // an error means that it is gone already
			ln.state, s.restart = "killed", time.After(restartAfter)
		case <-s.restart:
			s.tell("starts " + s.victim.Instance + " again")
			s.spawn(s.victim.Instance)
		case <-end:
			s.tell("stops all instances gracefully")
			s.stopping, tooLate = true, time.After(stopWithin)
			end, s.kill, s.restart = nil, nil, nil
			for _, ln := range s.lanes {
				_ = ln.Input.Close()
			}
		case <-tooLate:
			s.fault("%d instances did not stop within %v", s.running, stopWithin)
			for _, ln := range s.lanes {
				_ = ln.Kill()
			}
			s.running = 0
		}
	}
	s.view.draw("\n", nil)
	if !s.stopping {
		return fmt.Errorf("all instances ended by themselves:\n%s", strings.Join(s.faults, "\n"))
	}
	return nil
}

// spawn starts an instance.
func (s *stage) spawn(name string) {
	said := func(l hostprog.Line) { s.news <- func() { s.take(l) } }
	ended := func(err error) { s.news <- func() { s.gone(name, err) } }
	p, err := hostprog.Start(hostprog.Self(append(s.args, "--name", name)...), said, ended)
	if err != nil {
		s.fault("instance %s does not start: %v", name, err)
		return
	}
	s.lanes[name] = &lane{Process: p}
	s.running++
}

func (s *stage) take(l hostprog.Line) {
	s.lanes[l.Instance].take(l)
	if text := narrate(l); text != "" {
		s.view.say(text)
	}
	if l.What == "started" { // that nobody else runs the attempt is what the demo is about
		attempt := fmt.Sprintf("%s %s, attempt %d", l.Job, clock(l.Slot), l.Attempt)
		if first, twice := s.runners[attempt]; twice {
			s.fault("%s was run by %s and by %s", attempt, first, l.Instance)
		}
		s.runners[attempt] = l.Instance
	}
	switch alive := s.killed.IsZero(); {
	case l.Job != victimJob:
	case l.What == "started" && alive && !s.stopping:
		s.victim, s.kill = l, time.After(killAfter)
	case l.What == "succeeded" && alive:
		s.kill = nil // it was too fast for us
	case l.What == "started" && !alive && l.Slot == s.victim.Slot && s.takeover.IsZero():
		s.takeover = l.At
		s.tell(fmt.Sprintf("takeover %s after the kill; the lease is %v", tenths(l.At.Sub(s.killed)), demoLease))
	}
}

func (s *stage) gone(name string, err error) {
	s.running--
	switch ln := s.lanes[name]; {
	case s.stopping:
		ln.state = "stopped"
	case ln.state != "killed":
		ln.state = "gone"
		s.fault("instance %s ended by itself: %v\n%s", name, err, ln.Log)
	}
}

func (s *stage) fault(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.faults = append(s.faults, text)
	s.tell(text)
}

func (s *stage) draw(now time.Time) {
	lines := []string{""}
	for _, name := range slices.Sorted(maps.Keys(s.lanes)) {
		ln := s.lanes[name]
		lines = append(lines, fmt.Sprintf("  %s  pid %-8d %s", name, ln.Pid, ln.status(now)))
	}
	s.view.draw("", append(lines, "Ctrl-C stops"))
}

func (s *stage) tell(text string) { s.view.say(sentence(time.Now(), "demo", "", text)) }

// verdict says what the demo showed, and fails if it did not show it.
func (s *stage) verdict(out io.Writer) error {
	if len(s.faults) > 0 {
		return fmt.Errorf("%s", strings.Join(s.faults, "\n"))
	}
	fmt.Fprintf(out, "%d runs were started, each by one instance only.\n", len(s.runners))
	switch {
	case s.killed.IsZero():
		fmt.Fprintf(out, "No runner was killed: the %s job did not run long enough. Try -for 60s.\n", victimJob)
	case !s.takeover.IsZero():
		fmt.Fprintf(out, "%s was killed while it ran %s %s; a backup took the run over %s later (lease %v, heartbeat %v).\n",
			s.victim.Instance, s.victim.Job, clock(s.victim.Slot), tenths(s.takeover.Sub(s.killed)), demoLease, demoHeartbeat)
	case time.Since(s.killed) > demoLease+2*demoHeartbeat+stopWithin:
		return errors.New("the killed runner's run was not taken over in time")
	default:
		fmt.Fprintln(out, "The demo ended before the killed runner's lease was over.")
	}
	return nil
}
