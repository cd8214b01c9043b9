package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/report"
	"github.com/anarchon-go/anarchon/conformance/internal/verdict"
	"github.com/anarchon-go/anarchon/internal/cli/screen"
)

func TestConformVerdict(t *testing.T) {
	pass := verdict.Verdict{OK: true, Complete: true, Expected: 2, Passed: 1}
	withGap := pass
	withGap.NotCovered = []string{"clock/*"}
	partial := pass
	partial.Complete = false

	for _, c := range []struct {
		verdict   verdict.Verdict
		hasWarned bool
		err       error
		want      string
	}{
		{pass, false, nil, "PASS: 1 passed, 0 failed, 0 not applicable"},
		{pass, true, nil, "PASS, with the warnings above: 1 passed, 0 failed"},
		{withGap, true, nil, "PASS, with the gaps and warnings above: 1 passed, 0 failed"},
		{pass, false, errors.New("the disk is full"), "ERROR: no check failed, but see the error above"},
		{partial, false, nil, "PARTIAL: 1 of 2 checks passed; this is no verdict on the backend"},
		{verdict.Verdict{}, true, nil, "FAIL: 1 passed, 0 failed, 0 not applicable"},
	} {
		r := &report.Report{Verdict: c.verdict, Results: []kit.Result{{Outcome: kit.Pass}}}
		if got := verdictLine(r, c.hasWarned, c.err); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestShortConclusionHasTheRulesOrTheCheck(t *testing.T) {
	for _, c := range []struct {
		promises     []string
		want, absent string
	}{
		{[]string{"R-CLAIM-1"}, "  rule:   R-CLAIM-1", "what it does"},
		{[]string{"R-CLAIM-1", "R-CLAIM-2", "R-TOKEN-1"}, "  check:  what it does", "R-CLAIM-1"},
	} {
		check := kit.Check{ID: "a/b", Says: "what it does", Promises: c.promises}
		r := &report.Report{Results: []kit.Result{{Check: check, Outcome: kit.Fail, Reason: "wrong\ngot: database is locked"}}}

		got := formatConclusion(true, r, "dir", func(id string) string { return "repeat " + id })
		for _, want := range []string{"\n\nFAILED a/b: wrong\n  got: database is locked\n", c.want, "repeat a/b"} {
			if !strings.Contains(got, want) {
				t.Errorf("the conclusion lacks %q:\n%s", want, got)
			}
		}
		if strings.Contains(got, c.absent) {
			t.Errorf("the conclusion has %q:\n%s", c.absent, got)
		}
	}
}

// printed returns what f prints on both streams of a screen.
func printed(f func(*screen.Screen)) string {
	var out strings.Builder
	cmd := new(cobra.Command)
	cmd.SetOut(&out)
	cmd.SetErr(&out)

	f(screen.ForReport(cmd))
	screen.Close(cmd)
	return out.String()
}

func TestPassAfterRetryIsShown(t *testing.T) {
	r := &report.Report{
		Verdict: verdict.Verdict{OK: true, Complete: true, Passed: 2},
		Results: []kit.Result{
			{Check: kit.Check{ID: "a/first"}, Outcome: kit.Pass},
			{Check: kit.Check{ID: "a/second"}, Outcome: kit.Pass, Retries: []string{"the lease ended early\ndetails"}},
		},
	}

	const want = "warning: a/second passed only on try 2; the first try was inconclusive: the lease ended early\n"
	short := printed(func(s *screen.Screen) { summarize(s, r, "") })
	for form, text := range map[string]string{"short": short, "complete": r.Table()} {
		if !strings.Contains(text, want) || strings.Count(text, "warning: ") != 1 {
			t.Errorf("the %s report must have only the warning %q:\n%s", form, want, text)
		}
	}

	if got := verdictLine(r, false, nil); !strings.HasPrefix(got, "PASS, with the warnings above") {
		t.Errorf("verdict = %q, want it to mention the warning", got)
	}
}

func TestFailureIsShownEarlyUnlessTheReportFollows(t *testing.T) {
	pass := kit.Result{Outcome: kit.Pass}
	failure := kit.Result{Check: kit.Check{ID: "a/b", Causes: "no lock"}, Outcome: kit.Fail, Reason: "two winners\ndetails"}
	const observation = "failure: a/b: two winners\n"
	for _, c := range []struct {
		results []kit.Result
		want    string
	}{
		{[]kit.Result{pass, failure, pass, failure, pass}, observation + "  likely cause: no lock\n" + observation},
		{[]kit.Result{{Check: kit.Check{Basic: true}, Outcome: kit.Fail}, pass}, ""},
		{[]kit.Result{pass, failure}, ""},
	} {
		got := printed(func(s *screen.Screen) {
			progress := newCheckProgress(s, make([]kit.Check, len(c.results)), func(kit.Check) bool { return true })
			for _, res := range c.results {
				progress.add(res)
			}
		})
		if got != c.want {
			t.Errorf("%d checks: got %q, want %q", len(c.results), got, c.want)
		}
	}
}
