package main

import (
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// pace says when one more task may begin. Most tests wait more than they compute, so many
// run side by side; but they kill, freeze and time real servers, and a machine that has no
// time left breaks them. So beyond the first few, a task begins only while the processors
// have time to spare, whoever uses them, and no crowd waits for them: a task that gives way
// still gets its share of a crowded machine, and that share looks like time to spare.
type pace struct {
	few, most   int
	settle      time.Duration // how long a task shows its appetite before the next one
	spare       float64       // of the processors' time
	busy        func() (idle, total uint64)
	crowded     func() bool
	since       time.Time
	idle, total uint64
}

func newPace(most int) *pace {
	few := min(max(2, runtime.NumCPU()), most)
	return &pace{few: few, most: most, settle: 4 * time.Second, spare: 0.35, busy: processors, crowded: crowded}
}

// room is asked again and again; now is when.
func (p *pace) room(running int, now time.Time) bool {
	if running < p.few {
		return true
	}
	if running >= p.most || now.Sub(p.since) < p.settle {
		return false
	}
	idle, total := p.busy()
	spare := total > p.total && float64(idle-p.idle) >= p.spare*float64(total-p.total)
	p.since, p.idle, p.total = now, idle, total
	return spare && !p.crowded()
}

// began begins the measure anew.
func (p *pace) began(now time.Time) {
	p.since = now
	p.idle, p.total = p.busy()
}

// settled says that the task that began last has ended: its appetite is known.
func (p *pace) settled() { p.since = time.Time{} }

// processors reads how long they were idle, or computed only what gives way to others, of how
// long in all; where the system does not say it, they never were.
func processors() (idle, total uint64) {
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
		if i <= 8 { // guests are counted as users already
			total += n
		}
	}
	return idle, total
}

// crowded reports whether more than five threads wanted each processor during the last minute.
func crowded() bool {
	b, _ := os.ReadFile("/proc/loadavg")
	minute, _, _ := strings.Cut(string(b), " ")
	load, _ := strconv.ParseFloat(minute, 64)
	return load > 5*float64(runtime.NumCPU())
}
