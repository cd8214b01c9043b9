package jobsfile

import (
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// Judgement is the result of validating one job's timing against a store.
type Judgement struct {
	Job    Job
	Gap    time.Duration // the smallest gap between its slots
	Timing core.Timing   // the job's timing with core's defaults applied
	// Need is how long the store must remember a granted slot: Jitter + MaxLate + 20 s.
	Need     time.Duration
	Warnings []string
	Faults   []*core.RuleError // the violated rules; empty if the job is safe to run
}

// OK reports whether the job violates no timing rule.
func (j Judgement) OK() bool { return len(j.Faults) == 0 }

// Judge validates each job against the store that d describes, using [core.CheckTiming]. To
// validate against a measured memory window instead of the declared one, replace d.Memory.
// A setting that the store ignores causes a warning, unless the job leaves it at zero.
func Judge(jobs []Job, d store.Description) []Judgement {
	out := make([]Judgement, 0, len(jobs))
	for _, j := range jobs {
		gap := j.Schedule.MinGap()
		full, warnings, err := core.CheckTiming(j.Timing, gap, d)
		if s, ok := j.Schedule.(interface{ Warnings() []string }); ok {
			warnings = append(warnings, s.Warnings()...)
		}
		warnings = append(warnings, retryWarnings(j, full.RetryFor)...)

		out = append(out, Judgement{
			Job: j, Gap: gap, Timing: full, Need: core.MemoryNeed(full), Warnings: warnings, Faults: ruleErrors(err),
		})
	}
	return out
}

func ruleErrors(err error) (rules []*core.RuleError) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, e := range joined.Unwrap() {
			rules = append(rules, ruleErrors(e)...)
		}
		return rules
	}
	if rule, ok := errors.AsType[*core.RuleError](err); ok {
		return []*core.RuleError{rule}
	}
	return nil
}
