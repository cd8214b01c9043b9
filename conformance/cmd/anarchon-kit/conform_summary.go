package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/report"
	"github.com/anarchon-go/anarchon/internal/cli/screen"
)

// summarize prints the short form of a report, without the verdict and the conclusion of a failure.
// dir is the directory that holds the report's files, or "".
func summarize(s *screen.Screen, r *report.Report, dir string) {
	c := r.Certificate()
	printHeading(s, c)
	for _, warning := range r.RetryWarnings() {
		s.Printf("%s\n", warning)
	}
	if !c.Verdict.OK {
		return
	}

	s.Printf("%s\n", strings.Join(c.Answers(), "\n"))

	for _, remark := range r.Remarks() {
		s.Printf("%s", remark)
	}
	for _, gap := range c.Verdict.NotCovered {
		if isCheck := strings.Contains(gap, "/"); !isCheck { // such as time zones on Windows
			s.Printf("not covered: %s", gap)
		}
	}
	for _, d := range c.Verdict.Inapplicable {
		s.Printf("declared not applicable: %s", d)
	}
	if short := c.Verdict.ShortExploration; short != "" {
		s.Printf("short exploration: %s", short)
	}

	if dir != "" {
		s.Printf("report: %s", dir)
	}
	s.Printf("Not tested: a power loss, a failover, a restore, and other plugin options.")
}

func printHeading(s *screen.Screen, c report.Certificate) {
	s.Printf("Plugin %s %s on %s, %s, variant %s\n", c.Subject.Plugin, c.Subject.Version,
		cmp.Or(c.Description.Product, "an unnamed store"), c.Description.Kind, c.Subject.Variant)
}

// formatConclusion returns the text about the failure to fix first.
func formatConclusion(isShort bool, r *report.Report, dir string, again func(id string) string) string {
	const prefix = "FAILED "
	if isShort {
		return r.ShortConclusion(prefix, dir, again) + "\n"
	}
	return r.Conclusion(prefix, dir, again)
}

// verdictLine returns the verdict for a terminal. hasWarned reports that the run has printed a warning,
// and err is a failure of the command outside the checks.
func verdictLine(r *report.Report, hasWarned bool, err error) string {
	c := r.Certificate()
	v, tally := c.Verdict, c.Tally()
	switch {
	case !v.OK:
		return v.Word() + ": " + tally
	case err != nil:
		return "ERROR: no check failed, but see the error above"
	case !v.Complete:
		return fmt.Sprintf("%s: %d of %d checks passed; this is no verdict on the backend", v.Word(), v.Passed, v.Expected)
	}

	var limits []string
	if len(v.NotCovered) > 0 || len(v.Inapplicable) > 0 || v.ShortExploration != "" {
		limits = append(limits, "gaps")
	}
	hasAdvice := func(res kit.Result) bool { return len(res.Advice()) > 0 }
	if hasWarned || len(r.RetryWarnings()) > 0 || slices.ContainsFunc(r.Results, hasAdvice) {
		limits = append(limits, "warnings")
	}

	if len(limits) > 0 {
		return fmt.Sprintf("%s, with the %s above: %d passed, 0 failed", v.Word(), strings.Join(limits, " and "), v.Passed)
	}
	return v.Word() + ": " + tally
}

// checkProgress shows how many checks have finished, each failure, and the time left once only
// the observation of the memory window remains.
type checkProgress struct {
	screen *screen.Screen

	mu                  sync.Mutex
	total, done, failed int
	busy                int       // unfinished checks that do more than observe
	until               time.Time // the expected end of the observation
}

func newCheckProgress(s *screen.Screen, checks []kit.Check, selected func(kit.Check) bool) *checkProgress {
	p := &checkProgress{screen: s}
	for _, c := range checks {
		if selected(c) {
			p.total++
		}
		if selected(c) && !c.Observes {
			p.busy++
		}
	}
	p.show()
	return p
}

func (p *checkProgress) add(res kit.Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.done++
	if res.Outcome.Bad() {
		p.failed++
	}
	if !res.Check.Observes {
		p.busy--
	}
	p.show()

	reportFollows := p.done == p.total || res.EndsRun()
	if !res.Outcome.Bad() || reportFollows {
		return
	}

	if p.failed > 1 {
		fmt.Fprintln(p.screen.Err, report.Observation(res))
		return
	}

	fmt.Fprintln(p.screen.Err, report.FirstObservation(res))
	if p.screen.IsTerminal() {
		fmt.Fprintf(p.screen.Err, "%s\n\n", report.ChecksContinue)
	}
}

func (p *checkProgress) observeUntil(end time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.until = end
	p.show()
}

func (p *checkProgress) show() {
	line := screen.Progress{Text: "running the checks", Done: p.done, Total: p.total}
	if p.busy == 0 {
		line.Text = "observing the memory window"
		line.Until = p.until
	}
	if p.failed > 0 {
		line.Text += fmt.Sprintf(" (%d failed)", p.failed)
	}
	p.screen.SetProgress(line)
}
