package scenarios

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Times is a note for reports that explains the time notation in results and timelines.
const Times = "Slots, such as +3s, and times are told from time zero of their play, a whole second: " +
	"in most plays the first slot, +0s, is due then."

// Tell writes r as text, with one line per expectation and its measurement. It appends the timeline
// if timeline is true or the scenario failed.
func Tell(w io.Writer, r *Result, timeline bool) {
	fmt.Fprintf(w, "%d %s on %s (%v): ", r.Scenario.ID, r.Scenario.Title, r.Backend, r.Kind)
	if r.NA != "" {
		fmt.Fprintf(w, "does not apply: %s\n", r.NA)
		return
	}
	fmt.Fprintln(w, r.Outcome())

	for _, why := range r.retries[:max(0, len(r.retries)-1)] { // the last one is r.Again
		fmt.Fprintf(w, "  %s\n", why)
	}
	if r.Again != "" {
		fmt.Fprintf(w, "  %s\n", r.Again)
	}
	if r.Err != nil {
		fmt.Fprintf(w, "  FAULT %v\n", r.Err)
	}

	for _, j := range r.Judged {
		mark := "ok   "
		figure := ""
		if j.Figure != "" {
			figure = " (" + j.Figure + ")"
		}
		if j.Err != nil {
			mark = "FAULT"
			figure += ": " + j.Err.Error()
		}
		fmt.Fprintf(w, "  %s %s%s\n", mark, j.Says, figure)
	}

	wantsTimeline := timeline || !r.OK()
	if r.Record != nil && wantsTimeline {
		r.Record.Timeline(w)
	}
	fmt.Fprintln(w)
}

// byScenario groups the results by scenario, with lease backends first in each group.
func byScenario(results []*Result) (rows [][]*Result) {
	sorted := slices.SortedStableFunc(slices.Values(results), func(a, b *Result) int {
		return cmp.Or(a.Scenario.ID-b.Scenario.ID, cmp.Compare(a.Kind, b.Kind), strings.Compare(a.Backend, b.Backend))
	})

	for i, r := range sorted {
		if i == 0 || sorted[i-1].Scenario.ID != r.Scenario.ID {
			rows = append(rows, nil)
		}
		rows[len(rows)-1] = append(rows[len(rows)-1], r)
	}
	return rows
}
