package scenarios

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/anarchon-go/anarchon/core/store"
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
	fmt.Fprintln(w, verdict(r))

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

func verdict(r *Result) string {
	switch {
	case r.NA != "":
		return "n/a"
	case r.OK():
		return "passed"
	default:
		return "FAILED"
	}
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

// Table writes a summary with one row per scenario and one column per kind of backend.
func Table(w io.Writer, results []*Result) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	defer t.Flush()

	kinds := slices.DeleteFunc([]store.Kind{store.KindLease, store.KindClaimOnly}, func(k store.Kind) bool {
		return !slices.ContainsFunc(results, func(r *Result) bool { return r.Kind == k })
	})

	fmt.Fprint(t, "\tscenario")
	for _, k := range kinds {
		fmt.Fprintf(t, "\t%v", k)
	}
	fmt.Fprintln(t)

	for _, row := range byScenario(results) {
		cells := map[store.Kind][]string{}
		for _, r := range row {
			outcome := pick(r.OK(), "ok", "FAULT")
			if r.NA != "" {
				outcome = "n/a"
			}
			cells[r.Kind] = append(cells[r.Kind], r.Backend+" "+outcome)
		}

		fmt.Fprintf(t, "%d\t%s", row[0].Scenario.ID, row[0].Scenario.Title)
		for _, k := range kinds {
			fmt.Fprintf(t, "\t%s", strings.Join(cells[k], ", "))
		}
		fmt.Fprintln(t)
	}
}
