// Package budget lets tests check performance budgets.
//
// A budget test calls Only, takes its measurements, and reports each with Row. Budget tests need an
// idle machine, so they are skipped without the -budget flag. make bench runs them one package at a
// time and prints one table (see scripts/budgets).
//
// A value that would depend on the machine's speed is reported as a ratio to a baseline. Both are
// measured in alternating rounds on the same machine and server, so that other load on the machine
// does not distort the comparison.
package budget

import (
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"testing"
)

var on = flag.Bool("budget", false, "measure the budgets of this package, on an idle machine")

// Only skips the test unless -budget was given.
func Only(t *testing.T) {
	t.Helper()
	if !*on {
		t.Skip("benchmark that needs an idle machine; enable it with -budget (make bench)")
	}
}

// Bound is a lower or upper limit for a measured value.
type Bound struct {
	Limit float64
	Least bool // Limit is a minimum if true, and a maximum if false
}

// AtLeast returns an inclusive lower bound.
func AtLeast(limit float64) Bound { return Bound{Limit: limit, Least: true} }

// AtMost returns an inclusive upper bound.
func AtMost(limit float64) Bound { return Bound{Limit: limit} }

// Holds reports whether value is within the bound.
func (b Bound) Holds(value float64) bool {
	if b.Least {
		return value >= b.Limit
	}
	return value <= b.Limit
}

func (b Bound) String() string {
	if b.Least {
		return fmt.Sprintf("≥ %v", b.Limit)
	}
	return fmt.Sprintf("≤ %v", b.Limit)
}

// Result is one row of the table.
type Result struct {
	Part   string  `json:"part"`   // component, such as core or redis
	What   string  `json:"what"`   // description of the measurement and its baseline
	Value  float64 `json:"value"`  // the measured value
	Unit   string  `json:"unit"`   // "×" for a ratio, "ms", "MB", ...
	Rule   string  `json:"rule"`   // the bound as text
	Detail string  `json:"detail"` // the raw numbers behind Value
	Holds  bool    `json:"holds"`
}

// Mark precedes a JSON-encoded Result in a test's output.
const Mark = "BUDGET "

// Row logs a measured value and calls t.Errorf if the value is outside the bound. detail gives the
// raw numbers behind the value, with their units.
func Row(t testing.TB, part, what string, value float64, unit string, bound Bound, detail string) {
	t.Helper()
	r := Result{Part: part, What: what, Value: value, Unit: unit, Rule: bound.String(), Detail: detail, Holds: bound.Holds(value)}
	line, err := json.Marshal(r)
	if err != nil {
		t.Fatalf("budget: %s: %v", what, err) // value is NaN or infinite
	}
	t.Log(Mark + string(line))
	if !r.Holds {
		t.Errorf("%s: %s is %.3g %s; the budget is %s (%s)", part, what, value, unit, bound, detail)
	}
}

// Ratio returns the median of a[i] / b[i], where each pair was measured in the same round.
// Comparing the best of a with the best of b would be misleading, because a shared machine changes
// speed for seconds at a time.
func Ratio(a, b []float64) float64 {
	ratios := make([]float64, len(a))
	for i := range a {
		ratios[i] = a[i] / b[i]
	}
	return Median(ratios)
}

// Least returns the smallest of the values.
func Least(v []float64) float64 { return slices.Min(v) }

// Median returns the median of v. For an even count, it returns the upper middle value.
func Median(v []float64) float64 { return slices.Sorted(slices.Values(v))[len(v)/2] }
