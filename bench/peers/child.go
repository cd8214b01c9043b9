package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
)

// childConfig configures a child process. It is passed as JSON in an environment variable.
type childConfig struct {
	Task      task
	Scheduler string // a key of schedulers, or noScheduler for taskFill
	Instance  instance
}

// task is what a child process does.
type task string

const (
	taskFill  task = "fill"  // set the store up, fill the histories, write a ready message and exit
	taskRun   task = "run"   // run jobs, and be ready after having been idle once
	taskLight task = "light" // run jobs, and be ready immediately, because a spread load has no idle time
	taskIdle  task = "idle"  // report the cost of jobs that are not due
)

// start records the start of a handler.
type start struct {
	Instance int
	Job      int
	At       int64 // Unix microseconds
	Slot     int64 // Unix microseconds; 0 if the scheduler does not report the slot
	IsRetry  bool
}

// A child process writes these messages to standard output as JSON lines.
type (
	ready struct{ PIDs []int } // the instance's process, followed by its plugin processes

	// waits is the cost of jobs that are not due.
	waits struct {
		Bytes      float64 // heap and stacks, per job
		Goroutines int     // total number of additional goroutines
		Add        float64 // seconds to add and schedule all jobs
	}
)

// runChild is the main function of a child process.
func runChild(config childConfig, in io.Reader, out io.Writer) {
	switch config.Task {
	case taskIdle:
		check(reportIdleCost(config.Scheduler, config.Instance, out))
	case taskFill:
		fill := fillRiver
		if isAnarchon(config.Scheduler) {
			fill = fillAnarchon
		}
		check(fill(context.Background(), config.Instance))
		check(json.NewEncoder(out).Encode(ready{}))
	default:
		runInstance(config, in, out)
	}
}

// runInstance writes a ready message when the scheduler has started, responds to each input line with the
// starts since the previous line, and stops at the end of the input.
func runInstance(config childConfig, in io.Reader, out io.Writer) {
	pids := []int{os.Getpid()}
	inst := config.Instance
	inst.pids = &pids

	var mu sync.Mutex
	starts := make([]start, 0, 4*inst.Mix.jobs())
	durations := inst.Mix.durations()
	work := func(s start) {
		s.Instance = inst.Index
		s.At = time.Now().UnixMicro()

		mu.Lock()
		starts = append(starts, s)
		mu.Unlock()

		time.Sleep(durations[s.Job])
	}
	inst.retried = func(job int) { work(start{Job: job, IsRetry: true}) }
	inst.ran = func(job int, slot time.Time) {
		s := start{Job: job}
		if !slot.IsZero() {
			s.Slot = slot.UnixMicro()
		}
		work(s)
	}

	stop := schedulers[config.Scheduler](context.Background(), &inst)
	defer stop()
	if config.Task == taskRun {
		check(awaitIdle(pids))
	}

	answer := json.NewEncoder(out)
	check(answer.Encode(ready{pids}))
	for lines := bufio.NewScanner(in); lines.Scan(); {
		mu.Lock()
		since := starts
		starts = make([]start, 0, cap(since))
		mu.Unlock()
		check(answer.Encode(since))
	}
}

const (
	// idleWindow is how long an instance must be idle to count as started. It is longer than the
	// delays between the steps of any scheduler's startup, and fits between two slots.
	idleWindow = 1500 * time.Millisecond
	// startupTimeout is how long an instance may take to become idle.
	startupTimeout = time.Minute
)

// awaitIdle waits until the processes have used at most one tick of CPU time during idleWindow.
// Unless the store is stalled, a scheduler has then finished the work that it does in the background
// after it starts, such as registering its jobs in the store.
func awaitIdle(pids []int) error {
	var idleSince time.Time
	var base time.Duration
	for began := time.Now(); time.Since(began) < startupTimeout; time.Sleep(idleWindow / 10) {
		cpu, err := readCPU(pids)
		if err != nil {
			return err
		}

		if idleSince.IsZero() || cpu-base > rig.Tick {
			idleSince = time.Now()
			base = cpu
		} else if time.Since(idleSince) >= idleWindow {
			return nil
		}
	}

	return fmt.Errorf("the instance was not idle for %v during its first %v; use fewer jobs, or measure on an idle machine", idleWindow, startupTimeout)
}

// reportIdleCost measures the cost of jobs that are not due and writes the result to out.
func reportIdleCost(scheduler string, inst instance, out io.Writer) error {
	pids := []int{os.Getpid()}
	inst.pids = &pids
	inst.ran = func(int, time.Time) {}

	bytes, goroutines := inUse()
	began := time.Now()
	stop := schedulers[scheduler](context.Background(), &inst)
	took := time.Since(began)
	defer stop()

	if err := awaitIdle(pids); err != nil {
		return err
	}

	bytesAfter, goroutinesAfter := inUse()
	return json.NewEncoder(out).Encode(waits{
		Bytes:      (bytesAfter - bytes) / float64(inst.Mix.jobs()),
		Goroutines: goroutinesAfter - goroutines,
		Add:        took.Seconds(),
	})
}

// inUse returns the size of the live heap and the stacks in bytes, and the number of goroutines.
func inUse() (bytes float64, goroutines int) {
	runtime.GC()
	runtime.GC() // a second cycle frees the objects that had finalizers
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse), runtime.NumGoroutine()
}

// childConfigVariable holds a childConfig. If it is set, the program runs as a child process.
const childConfigVariable = "PEERS_ORDER"

// check exits the process if err is not nil. If that is a child process, the parent prints the error
// and continues with the next session.
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
