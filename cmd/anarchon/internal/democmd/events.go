package democmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// narrate formats an instance's event as a sentence. It returns "" for events that the demo does
// not show.
func narrate(l hostprog.Line) string {
	slot := clock(l.Slot)
	text := l.Words(slot)
	switch {
	case l.What == "heartbeat" && l.Error != "":
		// A rejected heartbeat is not shown, because the run may just have ended. If another
		// instance took the run over, a "lost" event follows.
		text = "heartbeat for " + slot + " unanswered: " + l.Error
	case l.What == "skipped" && l.Reason == "overlap" && l.Holder != "":
		// The holder may have been killed, so it is not described as running.
		text = "skips " + slot + ": overlap, " + hostprog.NameOf(l.Holder) + " holds an earlier run"
	case l.What != "claim": // the remaining cases describe claims
	case l.Answer == "won" && l.Reason == "takeover":
		text = fmt.Sprintf("TAKES OVER %s: attempt %d", slot, l.Attempt)
	case l.Answer == "won", l.Answer == "overlap", l.Answer == "running": // the next event is more informative
	case l.Answer == "finished":
		text = "claims " + slot + ": already done"
	default:
		text = "claims " + slot + ": " + cmp.Or(l.Error, l.Answer)
	}

	if text == "" {
		return ""
	}
	return sentence(l.At, l.Instance, l.Job, text)
}

// demoInstance is the state of an instance process, derived from its output.
type demoInstance struct {
	*hostprog.Process
	state      string          // "up", "killed", "stopped", "gone"; empty while it starts
	runs       []hostprog.Line // runs in progress: their "started" lines
	standbyFor string          // the run that it stands by for, if any
	last       string          // the last notable event, shown while it is idle
}

// record updates the state from an event.
func (inst *demoInstance) record(l hostprog.Line) {
	switch l.What {
	case "ready":
		inst.state = "up"
	case "started":
		inst.runs = append(inst.runs, l)
		inst.standbyFor = ""
	case "succeeded", "failed", "interrupted", "lost":
		inst.runs = slices.DeleteFunc(inst.runs, func(r hostprog.Line) bool { return r.Job == l.Job && r.Slot == l.Slot })
	case "skipped":
		inst.last = "skipped " + l.Job + " " + clock(l.Slot) + " (" + l.Reason + ")"
	case "backup":
		inst.standbyFor = l.Job + " " + clock(l.Slot)
	}
}

// status returns a one-line summary of what the instance is doing.
func (inst *demoInstance) status(now time.Time) string {
	if inst.state != "up" {
		return cmp.Or(inst.state, "starting")
	}

	if len(inst.runs) > 0 {
		var parts []string
		for _, r := range inst.runs {
			parts = append(parts, fmt.Sprintf("%s %s (attempt %d) for %s", r.Job, clock(r.Slot), r.Attempt, output.Tenths(now.Sub(r.At))))
		}
		return "running " + strings.Join(parts, ", ")
	}
	if inst.standbyFor != "" {
		return "waiting, standby for " + inst.standbyFor
	}
	if inst.last != "" {
		return "waiting; " + inst.last
	}
	return "waiting"
}

func clock(slot int64) string { return time.UnixMilli(slot).Format("15:04:05") }

func sentence(at time.Time, instance, job, text string) string {
	return fmt.Sprintf("%s  %-4s  %-7s %s", at.Format("15:04:05.0"), instance, job, text)
}
