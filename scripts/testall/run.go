package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// result is what came of a task.
type result struct {
	task
	summary
	output []byte // for a reader
	took   time.Duration
	cpu    time.Duration // that its processes computed, without those in containers
	lacks  error         // why it could not be judged
}

// runner runs tasks side by side and tells of each one that ends.
type runner struct {
	out      io.Writer
	pace     *pace
	provider *provider
	began    time.Time
	ci       bool // a test without its server is not skipped, but fails
}

var errInterrupted = errors.New("interrupted")

// run runs all tasks and returns what came of them, in the order of their end.
func (r *runner) run(ctx context.Context, tasks []task) (results []result) {
	waiting := slices.Clone(tasks)
	running := map[string]task{}
	ended := make(chan result)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	said, latest := time.Now(), ""
	for len(waiting)+len(running) > 0 {
		for ctx.Err() == nil {
			i := nextSpare(waiting, running)
			if i < 0 && r.pace.room(ordinary(running), time.Now()) {
				i = next(waiting, running, r.provider.tried)
			}
			if i < 0 {
				break
			}
			t := waiting[i]
			waiting = slices.Delete(waiting, i, i+1)
			if lacks := r.provider.lacks(t.needs); lacks != nil && (t.server || r.ci) {
				results = append(results, result{task: t, lacks: lacks})
				continue
			}
			running[t.name] = t
			if !t.spare {
				latest = t.name
				r.pace.began(time.Now())
			}
			go func() { ended <- execute(ctx, t) }()
		}
		if ctx.Err() != nil {
			for _, t := range waiting {
				results = append(results, result{task: t, lacks: errInterrupted})
			}
			waiting = nil
		}
		select {
		case done := <-ended:
			delete(running, done.name)
			if done.name == latest {
				r.pace.settled()
			}
			results = append(results, done)
			r.tell(done, fmt.Sprintf("%3d of %d", len(results), len(tasks)))
			said = time.Now()
		case <-r.provider.news:
		case now := <-tick.C:
			if now.Sub(said) >= time.Minute {
				fmt.Fprintf(r.out, "%s still running: %s\n", r.clock(), strings.Join(slices.Sorted(maps.Keys(running)), ", "))
				said = now
			}
		}
	}
	return results
}

// next is the task to begin, or -1. Packages compute more, plugins on their servers wait
// more: as many run of the one as of the other, as long as there are both.
func next(waiting []task, running map[string]task, tried func(needs []string) bool) int {
	compiled := compiled(waiting, running)
	servers := 0
	for _, t := range running {
		if t.server {
			servers++
		}
	}
	found := -1
	for i, t := range waiting {
		if t.spare || !compiled && !t.early || !tried(t.needs) {
			continue
		}
		if t.server == (2*servers < ordinary(running)) {
			return i
		}
		if found < 0 {
			found = i
		}
	}
	return found
}

// nextSpare is the task to begin that takes the time which the others leave, or -1. One is
// enough to take it all.
func nextSpare(waiting []task, running map[string]task) int {
	if ordinary(running) < len(running) || !compiled(waiting, running) {
		return -1
	}
	return slices.IndexFunc(waiting, func(t task) bool { return t.spare })
}

// ordinary counts the tasks that share the machine as equals.
func ordinary(running map[string]task) (n int) {
	for _, t := range running {
		if !t.spare {
			n++
		}
	}
	return n
}

// compiled reports whether the task that compiles for all has ended, or there is none.
func compiled(waiting []task, running map[string]task) bool {
	_, compiles := running[vet.name]
	return !compiles && !slices.ContainsFunc(waiting, task.compiles)
}

// execute runs a task and reads what it says.
func execute(ctx context.Context, t task) result {
	done := result{task: t}
	began := time.Now()
	command := slices.Clone(t.command)
	if command[0] == "go" && command[1] == "test" {
		command = slices.Insert(command, 2, "-json")
	}
	if t.spare {
		command = slices.Insert(command, 0, "nice", "-n", "5")
	}
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir = t.dir
	// Tests link some hundred plugins and commands; without what only a debugger reads that
	// takes a quarter less.
	flags := "-ldflags=-w "
	if t.vetted {
		flags += "-vet=off "
	}
	cmd.Env = append(os.Environ(), "GOFLAGS="+flags+os.Getenv("GOFLAGS"))
	// So do compilers that collect their garbage less often. The user's own settings hold.
	cmd.Env = append([]string{"GOGC=400", "GOMEMLIMIT=2GiB"}, cmd.Env...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // tests remove their servers
	cmd.WaitDelay = time.Minute
	var output bytes.Buffer
	said, say := io.Pipe()
	cmd.Stdout, cmd.Stderr = say, say
	read := make(chan error)
	go func() { read <- done.read(said, &output) }()
	err := cmd.Run()
	say.Close()
	if readErr := <-read; err == nil {
		err = readErr
	}
	if err != nil && len(done.failed) == 0 {
		done.failed = []failure{{named: t.name, unfinished: true, why: err.Error()}}
	}
	done.output, done.took = output.Bytes(), time.Since(began)
	if p := cmd.ProcessState; p != nil {
		done.cpu = p.UserTime() + p.SystemTime()
	}
	return done
}

func (r *runner) clock() string {
	return fmt.Sprintf("%4ds", int(time.Since(r.began).Seconds()))
}

// tell shows what a task said, if it failed, and how it ended.
func (r *runner) tell(done result, count string) {
	verdict := "ok    "
	if len(done.failed) > 0 {
		verdict = "FAILED"
		_, _ = r.out.Write(done.output)
	}
	fmt.Fprintf(r.out, "%s %s  %s %s (%.0f s, %.0f s of them computing)\n", r.clock(), count, verdict, done.name, done.took.Seconds(), done.cpu.Seconds())
}
