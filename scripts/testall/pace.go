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
// have time to spare, whoever uses them.
type pace struct {
	few, most   int
	settle      time.Duration // how long a task shows its appetite before the next one
	spare       float64       // of the processors' time
	busy        func() (idle, total uint64)
	since       time.Time
	idle, total uint64
}

func newPace(most int) *pace {
	few := min(max(2, runtime.NumCPU()), most)
	return &pace{few: few, most: most, settle: 4 * time.Second, spare: 0.2, busy: processors}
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
	return spare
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
