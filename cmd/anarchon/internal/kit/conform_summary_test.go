package kit

import (
	"errors"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/report"
	"github.com/anarchon-go/anarchon/conformance/verdict"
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
