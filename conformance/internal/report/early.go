package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/verdict"
	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// This file has what go test and anarchon conform print before a run is complete.

// ChecksContinue follows the [FirstObservation] of a run.
const ChecksContinue = "The other checks continue. Press Ctrl-C to stop them and see the details."

// Observation returns the line that reports a failure while other checks are still running.
func Observation(res kit.Result) string {
	const maxLength = 300 // bytes; the report has the complete text
	observed := firstLine(strings.TrimSpace(res.Reason))
	observed = strings.TrimSuffix(observed, ":") // the lines that the colon introduces are not shown
	return fmt.Sprintf("failure: %s: %s", res.Check.ID, textutil.Sanitize(textutil.Clip(observed, maxLength)))
}

// FirstObservation is [Observation] for the first failure of a run. It adds a line with the likely
// cause, because the conclusion can be minutes away. Later failures often follow from the first.
func FirstObservation(res kit.Result) string {
	cause := likelyCause(res)
	if cause == "" {
		return Observation(res)
	}
	return fmt.Sprintf("%s\n  likely cause: %s", Observation(res), textutil.Sanitize(cause))
}

// MarkInterrupted limits the report to the results from before a signal. The checks in failedLate
// count as not run, because the signal also ends the programs that a check has started.
//
// MarkInterrupted removes and returns the problems that no check has caused, such as data that the
// cleanup could not remove. The verdict is therefore incomplete even if every check ran.
func (r *Report) MarkInterrupted(failedLate []string) (otherProblems []string, err error) {
	expected, err := verdict.For(r.Description.Kind)
	if err != nil {
		return nil, err
	}

	ofChecks := verdict.Judge(expected, r.Results).Problems
	for _, p := range r.Verdict.Problems {
		if !slices.Contains(ofChecks, p) {
			otherProblems = append(otherProblems, p)
		}
	}

	for i, res := range r.Results {
		if slices.Contains(failedLate, res.Check.ID) {
			r.Results[i] = kit.Result{Check: res.Check, Outcome: kit.Disabled, Reason: "not run: interrupted"}
		}
	}
	r.Verdict = verdict.Judge(expected, r.Results)
	r.Verdict.Complete = false
	return otherProblems, nil
}

// notRunLine returns the number of checks that an early end of the run has left without a result,
// and the reason. It returns "" if there are none.
func (r *Report) notRunLine() string {
	checks := slices.DeleteFunc(r.Certificate().Checks, func(c Checked) bool { return !c.notRun() })
	if len(checks) == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d checks were %s\n", len(checks), len(r.Results), checks[0].Reason)
}
