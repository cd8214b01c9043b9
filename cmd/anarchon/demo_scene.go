package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/internal/hostprog"
)

// narrate returns an instance's line as a sentence, or "" if it is not worth one.
func narrate(l hostprog.Line) string {
	slot := clock(l.Slot)
	text := l.Words(slot)
	switch {
	case l.What == "heartbeat" && l.Error != "":
		// That one is refused says little: the run may just have ended. If somebody else has
		// it, "lost" follows.
		text = "heartbeat for " + slot + " unanswered: " + l.Error
	case l.What != "claim":
	case l.Answer == "won" && l.Reason == "takeover":
		text = fmt.Sprintf("TAKES OVER %s: attempt %d", slot, l.Attempt)
	case l.Answer == "won", l.Answer == "overlap", l.Answer == "running": // the event that follows says more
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

// lane is one instance as seen from outside.
type lane struct {
	*hostprog.Process
	state string          // "up", "killed", "stopped", "gone"; empty while it starts
	runs  []hostprog.Line // runs in progress: their "started" lines
	watch string          // the run that it backs up, if any
	last  string          // the last thing worth saying while it waits
}

// take notes a line.
func (ln *lane) take(l hostprog.Line) {
	switch l.What {
	case "ready":
		ln.state = "up"
	case "started":
		ln.runs, ln.watch = append(ln.runs, l), ""
	case "succeeded", "failed", "interrupted", "lost":
		ln.runs = slices.DeleteFunc(ln.runs, func(r hostprog.Line) bool { return r.Job == l.Job && r.Slot == l.Slot })
	case "skipped":
		ln.last = "skipped " + l.Job + " " + clock(l.Slot) + " (" + l.Reason + ")"
	case "backup":
		ln.watch = l.Job + " " + clock(l.Slot)
	}
}

// status says in a line what an instance does now.
func (ln *lane) status(now time.Time) string {
	if ln.state != "up" {
		return cmp.Or(ln.state, "starting")
	}
	if len(ln.runs) > 0 {
		var parts []string
		for _, r := range ln.runs {
			parts = append(parts, fmt.Sprintf("%s %s (attempt %d) for %s", r.Job, clock(r.Slot), r.Attempt, tenths(now.Sub(r.At))))
		}
		return "runs " + strings.Join(parts, ", ")
	}
	if ln.watch != "" {
		return "waits, backup of " + ln.watch
	}
	if ln.last != "" {
		return "waits; " + ln.last
	}
	return "waits"
}

func clock(slot int64) string { return time.UnixMilli(slot).Format("15:04:05") }

func sentence(at time.Time, who, job, text string) string {
	return fmt.Sprintf("%s  %-4s  %-7s %s", at.Format("15:04:05.0"), who, job, text)
}
