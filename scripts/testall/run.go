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

	"github.com/anarchon-go/anarchon/internal/testkit/inconclusive"
)

// result is the outcome of a task.
type result struct {
	task
	summary
	inconclusive []inconclusive.Record // tests that reached no conclusion
	retried      []inconclusive.Record // inconclusive results that were followed by a retry
	output       []byte                // the output of the failed tests and of other commands
	took         time.Duration
	cpu          time.Duration // CPU time of the task's processes, excluding containers
	notRun       error         // why the task could not run
}

// runner runs tasks in parallel and prints a line for each task that ends.
type runner struct {
	out      io.Writer
	pace     *pace
	provider *provider
	began    time.Time
	retries  int // per task; with zero, an inconclusive result is an ordinary failure
}

var errInterrupted = errors.New("interrupted")

// run runs all tasks and returns their results in order of completion.
func (r *runner) run(ctx context.Context, tasks []task) (results []result) {
	waiting := slices.Clone(tasks)
	running := map[string]task{}
	ended := make(chan result)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	lastPrinted, latest := time.Now(), ""
	for len(waiting)+len(running) > 0 {
		for ctx.Err() == nil {
			i := nextLowPriority(waiting, running)
			if i < 0 && r.pace.canStart(countNormalPriority(running), time.Now()) {
				i = nextTask(waiting, running, r.provider.allResolved)
			}
			if i < 0 {
				break
			}
			t := waiting[i]
			waiting = slices.Delete(waiting, i, i+1)
			if lacks := r.provider.firstError(t.needs); lacks != nil {
				results = append(results, result{task: t, notRun: lacks})
				continue
			}
			running[t.name] = t
			if !t.lowPriority {
				latest = t.name
				r.pace.taskStarted(time.Now())
			}
			go func() { ended <- r.execute(ctx, t) }()
		}
		if ctx.Err() != nil {
			for _, t := range waiting {
				results = append(results, result{task: t, notRun: errInterrupted})
			}
			waiting = nil
		}
		select {
		case done := <-ended:
			delete(running, done.name)
			if done.name == latest {
				r.pace.latestTaskEnded()
			}
			results = append(results, done)
			r.printResult(done, fmt.Sprintf("%3d of %d", len(results), len(tasks)))
			lastPrinted = time.Now()
		case <-r.provider.changed:
		case now := <-tick.C:
			if now.Sub(lastPrinted) >= time.Minute {
				fmt.Fprintf(r.out, "%s still running: %s\n", r.clock(), strings.Join(slices.Sorted(maps.Keys(running)), ", "))
				lastPrinted = now
			}
		}
	}
	return results
}

// nextTask returns the index of the waiting task to start, or -1. Package tests mostly compute and
// conformance runs mostly wait, so it keeps the numbers of both kinds balanced. A task that
// must run alone starts when nothing is running and only such tasks are waiting.
func nextTask(waiting []task, running map[string]task, tried func(needs []string) bool) int {
	compiled := compileDone(waiting, running)
	servers := 0
	for _, t := range running {
		if t.server {
			servers++
		}
	}
	mayRunAlone := len(running) == 0 && !slices.ContainsFunc(waiting, func(t task) bool { return !t.alone })
	found := -1
	for i, t := range waiting {
		if t.lowPriority || t.alone && !mayRunAlone || !compiled && !t.early || !tried(t.needs) {
			continue
		}
		if t.server == (2*servers < countNormalPriority(running)) {
			return i
		}
		if found < 0 {
			found = i
		}
	}
	return found
}

// nextLowPriority returns the index of the low-priority task to start, or -1. Only one runs at a
// time, because one is enough to use all idle CPU time.
func nextLowPriority(waiting []task, running map[string]task) int {
	if countNormalPriority(running) < len(running) || !compileDone(waiting, running) {
		return -1
	}
	return slices.IndexFunc(waiting, func(t task) bool { return t.lowPriority })
}

// countNormalPriority returns the number of running tasks that are not low-priority.
func countNormalPriority(running map[string]task) (n int) {
	for _, t := range running {
		if !t.lowPriority {
			n++
		}
	}
	return n
}

// compileDone reports whether every task that fills the build cache has ended.
func compileDone(waiting []task, running map[string]task) bool {
	for _, t := range running {
		if t.compiles {
			return false
		}
	}
	return !slices.ContainsFunc(waiting, func(t task) bool { return t.compiles })
}

// execute runs a task and collects its result.
func (r *runner) execute(ctx context.Context, t task) result {
	done := result{task: t}
	began := time.Now()
	var err error
	if r.retries > 0 {
		err = done.runWithRecords(t.cmd(ctx))
	} else {
		err = done.runCommand(t.cmd(ctx))
	}
	if err != nil && len(done.failed) == 0 {
		done.failed = []failure{{named: t.name, unfinished: true, why: err.Error()}}
	}
	done.took = time.Since(began)
	return done
}

// cmd returns the command of a task.
func (t task) cmd(ctx context.Context) *exec.Cmd {
	command := slices.Clone(t.command)
	if command[0] == "go" && command[1] == "test" {
		command = slices.Insert(command, 2, "-json")
	}
	if t.lowPriority {
		command = slices.Insert(command, 0, "nice", "-n", "5")
	}
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir = t.dir
	// The tests link some hundred programs, which takes a quarter less time without debug
	// information.
	flags := "-ldflags=-w "
	if t.tags != "" {
		flags += "-tags=" + t.tags + " "
	}
	if t.noVet {
		flags += "-vet=off "
	}
	// The compiler is faster with fewer garbage collections. The user's own settings come
	// later, and so take precedence.
	cmd.Env = append([]string{"GOGC=400", "GOMEMLIMIT=2GiB"}, os.Environ()...)
	cmd.Env = append(cmd.Env, "GOFLAGS="+flags+os.Getenv("GOFLAGS"))
	// An interrupt lets the tests remove their servers.
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = time.Minute
	return cmd
}

// runWithRecords runs cmd with a file in which its tests record inconclusive results.
func (r *result) runWithRecords(cmd *exec.Cmd) error {
	file, err := os.CreateTemp("", "anarchon-inconclusive-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	cmd.Env = append(cmd.Env, inconclusive.FileVariable+"="+file.Name())
	err = r.runCommand(cmd)
	return errors.Join(err, r.readRecords(file))
}

// runCommand runs cmd and parses its output.
func (r *result) runCommand(cmd *exec.Cmd) error {
	var output bytes.Buffer
	reader, writer := io.Pipe()
	cmd.Stdout, cmd.Stderr = writer, writer
	parsed := make(chan error)
	go func() { parsed <- r.read(reader, &output) }()
	err := cmd.Run()
	writer.Close()
	err = errors.Join(err, <-parsed)
	r.output = output.Bytes()
	if p := cmd.ProcessState; p != nil {
		r.cpu = p.UserTime() + p.SystemTime()
	}
	return err
}

func (r *runner) clock() string {
	return fmt.Sprintf("%4ds", int(time.Since(r.began).Seconds()))
}

// printResult prints how a task ended, preceded by its output if it failed.
func (r *runner) printResult(done result, progress string) {
	status := "ok    "
	switch {
	case len(done.failed) > 0:
		status = "FAILED"
		_, _ = r.out.Write(done.output)
	case len(done.inconclusive) > 0:
		status = "INCONCLUSIVE"
	}
	fmt.Fprintf(r.out, "%s %s  %s %s (%.0f s, %.0f s of CPU time)\n", r.clock(), progress, status, done.name, done.took.Seconds(), done.cpu.Seconds())
}
