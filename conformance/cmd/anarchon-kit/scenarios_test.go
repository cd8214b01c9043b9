//go:build unix

package main

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/scenarios"
	"github.com/anarchon-go/anarchon/internal/cli/screen"
)

func TestChooseScenarios(t *testing.T) {
	all, err := chooseScenarios("")
	if err != nil || len(all) < 18 {
		t.Fatalf("%d scenarios, %v; want at least 18", len(all), err)
	}
	for i, s := range all {
		if s.ID != i+1 {
			t.Errorf("ID = %d, want %d", s.ID, i+1)
		}
		if s.Name == "" || s.Title == "" {
			t.Errorf("scenario %d has the name %q and the title %q, want both", i+1, s.Name, s.Title)
		}
		if s.Lease == nil && s.ClaimOnly == nil {
			t.Errorf("scenario %d has neither Lease nor ClaimOnly", i+1)
		}
	}

	some, err := chooseScenarios("3, 1")
	if err != nil || len(some) != 2 {
		t.Fatalf("got %v, %v; want two scenarios", some, err)
	}
	if some[0].ID != 3 || some[1].ID != 1 {
		t.Errorf("the IDs are %d and %d, want 3 and 1", some[0].ID, some[1].ID)
	}

	for _, bad := range []string{"0", "x", "1,,2", "99"} {
		if _, err := chooseScenarios(bad); err == nil || !strings.Contains(err.Error(), "numbered 1 to") {
			t.Errorf("%q: err = %v, want the range of valid numbers", bad, err)
		}
	}
}

func TestScenarioStages(t *testing.T) {
	f := scenarioFlags{all: true}
	options, err := f.stages(t.Context())
	if err != nil || len(options) < 5 {
		t.Fatalf("-all: %d plugins, %v; want at least 5", len(options), err)
	}

	f = scenarioFlags{plugins: []string{"redis", "./mine"}, variants: []string{"a", "b"}, config: map[string]string{"url": "x"}}
	if options, err = f.stages(t.Context()); err != nil || len(options) != 4 {
		t.Fatalf("%d stages, %v; want two plugins in two variants each", len(options), err)
	}
	first, last := options[0], options[3]
	if filepath.Base(first.Path) != "redis" || first.Variant != "a" {
		t.Errorf("the first stage is %s, variant %s; want redis, variant a", first.Path, first.Variant)
	}
	if got := first.Config["url"]; got != "x" {
		t.Errorf("the first stage's url is %v, want x", got)
	}
	if last.Path != "./mine" || last.Variant != "b" {
		t.Errorf("the last stage is %s, variant %s; want ./mine, variant b", last.Path, last.Variant)
	}

	f = scenarioFlags{all: true, plugins: []string{"redis"}}
	if _, err := f.stages(t.Context()); err == nil {
		t.Error("-all and -plugin together are accepted")
	}
}

func TestScenariosVerdict(t *testing.T) {
	failure := errors.New("failure")
	for _, c := range []struct {
		counts    tally
		hasWarned bool
		err       error
		want      string
	}{
		{tally{scenarios.Passed: 2, scenarios.Skipped: 1}, false, nil, "PASS: 2 passed, 0 failed, 1 not applicable"},
		{tally{scenarios.Passed: 2}, true, nil, "PASS, with the warnings above: "},
		{tally{scenarios.Passed: 2}, false, failure, "ERROR: "},
		{tally{scenarios.Passed: 2, scenarios.Failed: 1}, false, failure, "FAIL: 2 passed, 1 failed"},
		{tally{scenarios.Skipped: 1}, false, nil, "NOT APPLICABLE: "},
		{nil, false, nil, "PASS: no rule"},
		{nil, false, failure, "FAIL: see"},
	} {
		if got := scenariosVerdict(c.counts, c.hasWarned, c.err); !strings.HasPrefix(got, c.want) {
			t.Errorf("%v, error %v: got %q, want it to start with %q", c.counts, c.err, got, c.want)
		}
	}
}

func TestScenarioTableIsPlainInAPipe(t *testing.T) {
	t.Setenv("TERM", "xterm")
	t.Setenv("NO_COLOR", "")
	title := strings.Repeat("long ", 20) + "title"
	results := []*scenarios.Result{{Scenario: &scenarios.Scenario{ID: 1, Title: title}}}

	want := "  1  " + title + "  ok\n\n"
	if got := printed(func(s *screen.Screen) { summarizeScenarios(s, results, false) }); got != want {
		t.Errorf("table = %q, want %q", got, want)
	}
}

func TestRetriedScenarioIsShown(t *testing.T) {
	results := []*scenarios.Result{
		{Scenario: &scenarios.Scenario{ID: 1, Title: "One"}, Backend: "sqlite"},
		{Scenario: &scenarios.Scenario{ID: 2, Title: "Two"}, Backend: "sqlite", Again: "retried in isolation: the machine was busy"},
	}

	const warning = "warning: scenario 2 on sqlite was retried in isolation: the machine was busy\n"
	text := printed(func(s *screen.Screen) { summarizeScenarios(s, results, false) })
	if !strings.Contains(text, warning) || strings.Count(text, "warning: ") != 1 {
		t.Errorf("the summary must have only the warning %q:\n%s", warning, text)
	}

	const want = "PASS: 2 passed (1 only in a retry), 0 failed, 0 not applicable"
	if got := scenariosVerdict(tallyOf(results), false, nil); got != want {
		t.Errorf("verdict = %q, want %q", got, want)
	}
}
