// Package report writes down what a conformance run found: for people a table
// and a line, for machines JSON and JUnit XML.
package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/verdict"
	"github.com/anarchon-go/anarchon/core/store"
)

// Report is one run of the suite.
type Report struct {
	Subject     kit.About
	Description store.Description
	Seed        uint64
	Started     time.Time
	Took        time.Duration
	Results     []kit.Result
	Verdict     verdict.Verdict
}

// Line is the verdict in one line: on what, and how it went.
func (r *Report) Line() string {
	v := r.Verdict
	line := fmt.Sprintf("%s: plugin %s %s on %s, %v, variant %s, seed %d: %d of %d expected checks passed in %v",
		v.Word(), r.Subject.Plugin, r.Subject.Version, cmp.Or(r.Description.Product, "an unnamed store"), r.Description.Kind, r.Subject.Variant, r.Seed,
		v.Passed, v.Expected, store.FormatDuration(r.Took.Round(100*time.Millisecond)))
	if len(v.NotCovered) > 0 {
		line += "; NOT COVERED: " + strings.Join(v.NotCovered, ", ")
	}
	if !v.Complete {
		line += "; the others were not selected, so this is no verdict on the backend"
	}
	return line
}

// Table is one line per family, where the time went, and the verdict: what was wrong, and
// the line.
func (r *Report) Table() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%-10s %5s %5s %5s %5s %5s %9s\n", "family", "pass", "skip", "off", "fail", "error", "time")
	total := row{name: "all"}
	for _, f := range r.families() {
		if f.count(kit.Disabled) < len(f.results) { // a check of it was asked for
			f.write(&b)
		}
		total.add(f.results...)
	}
	total.write(&b)
	b.WriteString(r.slowest())
	for _, p := range r.Verdict.Problems {
		fmt.Fprintf(&b, "  %s\n", firstLine(p))
	}
	b.WriteString(r.Line())
	b.WriteByte('\n')
	return b.String()
}

// row is some results, summed up.
type row struct {
	name    string
	results []kit.Result
	took    time.Duration
}

func (t *row) add(results ...kit.Result) {
	for _, res := range results {
		t.results, t.took = append(t.results, res), t.took+res.Took
	}
}

func (t *row) count(o kit.Outcome) (n int) {
	for _, res := range t.results {
		if res.Outcome == o {
			n++
		}
	}
	return n
}

// families sums the results up, in the order in which families first appear.
func (r *Report) families() []row {
	var rows []row
	for _, res := range r.Results {
		i := slices.IndexFunc(rows, func(f row) bool { return f.name == res.Check.Family() })
		if i < 0 {
			i = len(rows)
			rows = append(rows, row{name: res.Check.Family()})
		}
		rows[i].add(res)
	}
	return rows
}

func (t *row) write(b *strings.Builder) {
	fmt.Fprintf(b, "%-10s", t.name)
	for _, o := range kit.Outcomes() {
		fmt.Fprintf(b, " %5s", blank(t.count(o)))
	}
	fmt.Fprintf(b, " %8.1fs\n", t.took.Seconds())
}

func blank(n int) string {
	if n == 0 {
		return "."
	}
	return fmt.Sprint(n)
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}

// worthTelling is the least that a part of a run takes to be named.
const worthTelling = time.Second

// slowest says where the time of a run goes: which families and checks took most, and how
// much of it the others had to wait for. It is empty for a run that was short.
func (r *Report) slowest() string {
	var b strings.Builder
	var oneByOne time.Duration
	checks := make([]row, 0, len(r.Results))
	for _, res := range r.Results {
		checks = append(checks, row{name: res.Check.ID, took: res.Took})
		if res.Check.Alone || res.Check.Basic {
			oneByOne += res.Took
		}
	}
	for _, part := range []struct {
		name string
		rows []row
	}{{"families", r.families()}, {"checks", checks}} {
		slices.SortStableFunc(part.rows, func(a, b row) int { return cmp.Compare(b.took, a.took) })
		var names []string
		for _, x := range part.rows[:min(5, len(part.rows))] {
			if x.took >= worthTelling {
				names = append(names, fmt.Sprintf("%s %.1fs", x.name, x.took.Seconds()))
			}
		}
		if len(names) > 0 {
			fmt.Fprintf(&b, "slowest %s: %s\n", part.name, strings.Join(names, ", "))
		}
	}
	if oneByOne >= worthTelling {
		fmt.Fprintf(&b, "checks that run one by one: %.1fs\n", oneByOne.Seconds())
	}
	return b.String()
}
