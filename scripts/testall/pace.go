package main

import (
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// pace decides when another task may start. Most tests wait more than they compute, so many can run
// in parallel. But they also measure the timing of real servers, which fails on an overloaded
// machine. Beyond minJobs, a task therefore starts only if the CPUs have idle time and the load
// average is moderate. Both checks are needed, because low-priority work counts as idle time but
// still gets a share of an overloaded machine.
type pace struct {
	minJobs, maxJobs int
	settle           time.Duration // how long to observe CPU use before starting the next task
	minIdle          float64       // fraction of CPU time that must be idle
	cpuTimes         func() (idle, total uint64)
	overloaded       func() bool
	since            time.Time
	idle, total      uint64
}

func newPace(maxJobs int) *pace {
	minJobs := min(max(2, runtime.NumCPU()), maxJobs)
	return &pace{minJobs: minJobs, maxJobs: maxJobs, settle: 4 * time.Second, minIdle: 0.35, cpuTimes: readCPUTimes, overloaded: isOverloaded}
}

// canStart reports whether another task may start, given the number of running tasks. The caller
// polls it.
func (p *pace) canStart(running int, now time.Time) bool {
	if running < p.minJobs {
		return true
	}
	if running >= p.maxJobs || now.Sub(p.since) < p.settle {
		return false
	}
	idle, total := p.cpuTimes()
	spare := total > p.total && float64(idle-p.idle) >= p.minIdle*float64(total-p.total)
	p.since, p.idle, p.total = now, idle, total
	return spare && !p.overloaded()
}

// taskStarted starts a new measurement of CPU use.
func (p *pace) taskStarted(now time.Time) {
	p.since = now
	p.idle, p.total = p.cpuTimes()
}

// latestTaskEnded ends the observation period early, because the most recently started task has
// ended.
func (p *pace) latestTaskEnded() { p.since = time.Time{} }

// readCPUTimes returns the cumulative idle and total CPU time. Low-priority work counts as idle.
// Without /proc/stat, it reports no idle time.
func readCPUTimes() (idle, total uint64) {
	b, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, uint64(time.Now().UnixMilli())
	}
	line, _, _ := strings.Cut(string(b), "\n")
	for i, field := range strings.Fields(line) {
		n, _ := strconv.ParseUint(field, 10, 64)
		if i == 2 || i == 4 || i == 5 { // nice, idle, and waiting for a disk
			idle += n
		}
		if i <= 8 { // later fields are guest time, which user time already includes
			total += n
		}
	}
	return idle, total
}

// isOverloaded reports whether the one-minute load average exceeds five per CPU.
func isOverloaded() bool {
	b, _ := os.ReadFile("/proc/loadavg")
	minute, _, _ := strings.Cut(string(b), " ")
	load, _ := strconv.ParseFloat(minute, 64)
	return load > 5*float64(runtime.NumCPU())
}
