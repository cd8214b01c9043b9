package scenarios

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// Timeline writes the record as text, one event or action per line with its time and instance. It
// omits successful heartbeats.
func (r *Record) Timeline(w io.Writer) { fmt.Fprint(w, r.timeline()) }

func (r *Record) timeline() string {
	var all []Act // actions and events, with What as display text
	for _, a := range r.Acts {
		all = append(all, Act{At: a.At, Lane: a.Lane, What: cmp.Or(actWords[a.What], a.What)})
	}
	for _, l := range r.Lines {
		if text := r.lineText(l); text != "" {
			if len(r.Jobs) > 1 && l.Job != "" {
				text = l.Job + ": " + text
			}
			all = append(all, Act{At: l.At, Lane: l.Instance, What: text})
		}
	}
	slices.SortStableFunc(all, func(a, b Act) int { return a.At.Compare(b.At) })

	var text strings.Builder
	for _, a := range all {
		if !a.At.After(r.Done) {
			fmt.Fprintf(&text, "%8s  %-5s  %s\n", r.since(a.At), a.Lane, a.What)
		}
	}
	return text.String()
}

var actWords = map[string]string{
	"start":          "is started",
	"ended":          "its process has ended",
	"kill -9":        "KILLED with kill -9",
	"kill -9 plugin": "its plugin is KILLED with kill -9",
	"SIGSTOP":        "FROZEN with SIGSTOP",
	"SIGCONT":        "THAWED with SIGCONT",
	"SIGTERM":        "STOPPED with SIGTERM",
	"cut":            "CUT OFF from the store",
	"mended":         "reaches the store again",
	"down":           "KILLED with kill -9",
	"up":             "serves again",
}

// lineText returns the timeline text of an instance's event, or "" to omit the event.
func (r *Record) lineText(l hostprog.Line) string {
	slot := r.slot(l.Slot)
	answer := cmp.Or(l.Answer, "no answer")
	switch {
	case l.What == "claim" && answer == "won":
		return fmt.Sprintf("claims %s: won, attempt %d (%s)", slot, l.Attempt, l.Reason)
	case l.What == "claim":
		return fmt.Sprintf("claims %s: %s", slot, answer)
	case l.What == "heartbeat" && answer != "renewed":
		return fmt.Sprintf("heartbeat for %s: %s", slot, pick(answer == "lost", "refused", answer))
	case l.What == "finish":
		return fmt.Sprintf("finishes %s as %s: %s", slot, l.Reason, answer)
	case l.What == "cancelled":
		cause, _, _ := strings.Cut(l.Error, ":")
		return fmt.Sprintf("the handler of %s is cancelled: %s", slot, cause)
	case l.What == "storeerror": // omit the error text: it may contain addresses, and reports get shared
		return "the store does not answer"
	}
	return l.Words(slot)
}
