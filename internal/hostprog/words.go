package hostprog

import (
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Words describes the event for a human reader, using slot as the name of its slot. It returns ""
// for store calls and minor events.
func (l Line) Words(slot string) string {
	left := store.FormatDuration(l.Left.Round(100 * time.Millisecond))
	switch l.What {
	case "ready":
		return "is ready"
	case "stopped":
		return "has stopped"
	case "started":
		reason := pick(l.Reason == "scheduled" || l.Reason == "", "", " ("+l.Reason+")")
		return fmt.Sprintf("RUNS %s, attempt %d%s", slot, l.Attempt, reason)
	case "succeeded":
		return "done " + slot
	case "failed":
		return "FAILED " + slot + ": " + l.Error
	case "interrupted":
		return pick(l.Handed, "hands "+slot+" over", slot+" is interrupted")
	case "lost":
		return "LOST " + slot + " to another instance: its handler is cancelled"
	case "unconfirmed", "confirmed", "unrecorded", "stuck":
		return slot + " is " + l.What
	case "skipped":
		holder := pick(l.Reason == "overlap" && l.Holder != "", ", "+NameOf(l.Holder)+" still runs", "")
		return "skips " + slot + ": " + l.Reason + holder
	case "backup":
		return fmt.Sprintf("is standby of %s for %s, lease left %s", NameOf(l.Holder), slot, left)
	case "asked":
		return fmt.Sprintf("operator request: %s of %s%s", l.Reason, l.Job, pick(l.Error == "", "", ", which failed: "+l.Error))
	case "plugin":
		return pick(l.PID == 0, "its plugin is down", "")
	case "storeerror":
		return "store error: " + l.Error
	case "storeback":
		return "the store is available again"
	case "clockskew":
		return fmt.Sprintf("the store's clock differs by %+.1f s", l.Left.Seconds())
	case "clockjump", "paused":
		return l.What + " " + left
	}
	return ""
}

// NameOf returns the instance name in holder without its start-time suffix.
func NameOf(holder string) string {
	if i := strings.LastIndexByte(holder, '-'); i > 0 {
		return holder[:i]
	}
	return holder
}
