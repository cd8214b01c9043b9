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
		text := fmt.Sprintf("RUNS %s, attempt %d", slot, l.Attempt)
		if l.Reason != "scheduled" && l.Reason != "" {
			text += " (" + l.Reason + ")"
		}
		return text
	case "succeeded":
		return "done " + slot
	case "failed":
		return "FAILED " + slot + ": " + l.Error
	case "interrupted":
		if l.Handed {
			return "hands " + slot + " over"
		}
		return slot + " is interrupted"
	case "lost":
		return "LOST " + slot + " to another instance: its handler is cancelled"
	case "unconfirmed", "confirmed", "unrecorded", "stuck":
		return slot + " is " + l.What
	case "skipped":
		text := "skips " + slot + ": " + l.Reason
		if l.Reason == "overlap" && l.Holder != "" {
			text += ", " + NameOf(l.Holder) + " still runs"
		}
		return text
	case "backup":
		return fmt.Sprintf("is standby of %s for %s, lease left %s", NameOf(l.Holder), slot, left)
	case "asked":
		text := fmt.Sprintf("operator request: %s of %s", l.Reason, l.Job)
		if l.Error != "" {
			text += ", which failed: " + l.Error
		}
		return text
	case "plugin":
		if l.PID == 0 {
			return "its plugin is down"
		}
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
