//go:build unix

package kit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/screen"
	"github.com/anarchon-go/anarchon/conformance/scenarios"
)

// runScenarios plays the chosen scenarios on every stage, prints the results, and returns their tally.
func (f *scenarioFlags) runScenarios(
	ctx context.Context, s *screen.Screen, stages []*scenarios.Stage, chosen []*scenarios.Scenario, t scenarios.Timing,
) (tally string, err error) {
	explainTimes := sync.OnceFunc(func() { s.Printf("%s\n", scenarios.Times) })
	showsAll := !s.IsShort() || f.only != ""
	if showsAll {
		explainTimes()
	}

	progress := screen.Progress{Text: "running the scenarios", Total: len(stages) * len(chosen)}
	s.SetProgress(progress)
	var results []*scenarios.Result
	scenarios.Perform(ctx, stages, chosen, t, f.parallel, func(r *scenarios.Result) {
		if ctx.Err() != nil && !r.OK() {
			return // the interrupt may be the cause
		}

		results = append(results, r)
		progress.Done++
		s.SetProgress(progress)
		if showsAll || !r.OK() {
			explainTimes()
			isOnlyScenario := len(chosen) == 1
			scenarios.Tell(s.Out, r, isOnlyScenario)
		}
	})

	if len(results) > 0 && s.IsShort() {
		summarizeScenarios(s, results, len(stages) > 1)
	} else if len(results) > 0 {
		scenarios.Table(s.Out, results)
	}
	if ctx.Err() != nil {
		return "", fmt.Errorf("stopped after %d scenario runs", len(results))
	}

	var errs []error
	if f.report != "" {
		errs = append(errs, scenarios.Report(f.report, results))
	}
	if f.pictures != "" {
		errs = append(errs, scenarios.Pictures(f.pictures, results))
	}

	counts := map[string]int{}
	for _, r := range results {
		counts[outcomeOf(r)]++
	}
	if counts[failedOutcome] > 0 {
		errs = append(errs, fmt.Errorf("%d of %d scenario runs failed", counts[failedOutcome], len(results)))
	}
	tally = fmt.Sprintf("%d passed, %d failed, %d not applicable", counts[passedOutcome], counts[failedOutcome], counts[skippedOutcome])
	return tally, errors.Join(errs...)
}

// The outcomes, as [scenarios.Table] spells them.
const (
	passedOutcome  = "ok"
	failedOutcome  = "FAULT"
	skippedOutcome = "n/a"
)

func outcomeOf(r *scenarios.Result) string {
	switch {
	case r.NA != "":
		return skippedOutcome
	case r.OK():
		return passedOutcome
	}
	return failedOutcome
}

// summarizeScenarios prints one row for each scenario, and why some did not apply.
func summarizeScenarios(s *screen.Screen, results []*scenarios.Result, namesBackends bool) {
	results = slices.SortedFunc(slices.Values(results), func(a, b *scenarios.Result) int {
		return cmp.Or(a.Scenario.ID-b.Scenario.ID, strings.Compare(a.Backend, b.Backend))
	})

	var rows [][]string
	var reasons []string
	skipped := map[string][]string{} // the numbers of the scenarios, by reason
	for i, r := range results {
		id := strconv.Itoa(r.Scenario.ID)
		if i == 0 || results[i-1].Scenario.ID != r.Scenario.ID {
			rows = append(rows, []string{id, r.Scenario.Title, ""})
		}

		outcomes := &rows[len(rows)-1][2]
		if namesBackends {
			*outcomes = strings.TrimPrefix(*outcomes+", "+r.Backend+" ", ", ")
		}
		*outcomes += outcomeOf(r)

		if r.NA != "" && skipped[r.NA] == nil {
			reasons = append(reasons, r.NA)
		}
		if r.NA != "" && !slices.Contains(skipped[r.NA], id) {
			skipped[r.NA] = append(skipped[r.NA], id)
		}
	}

	s.Table(rows)
	s.Printf("")
	for _, reason := range reasons {
		s.Printf("Not tested: %s (%s).", strings.Join(skipped[reason], ", "), reason)
	}
}
