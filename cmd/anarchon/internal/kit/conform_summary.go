package kit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/screen"
	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/report"
)

// summarize prints the short form of a report, without the verdict and the conclusion of a failure.
// dir is the directory that holds the report's files, or "".
func summarize(s *screen.Screen, r *report.Report, dir string) {
	c := r.Certificate()
	printHeading(s, c)
	if !c.Verdict.OK {
		return
	}

	s.Printf("%s\n", strings.Join(c.Answers(), "\n"))

	// These rows are taken from the complete report, so that both forms name the same gaps.
	for row := range strings.Lines(r.Table()) {
		if strings.HasPrefix(row, "advice: ") || strings.HasPrefix(row, "not covered: ") {
			fmt.Fprint(s.Out, row)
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

// conclusion returns the text about the failure to fix first. The short form explains the failure
// either by its rules or, if the check cites many, by what the check does.
func conclusion(s *screen.Screen, r *report.Report, dir string, again func(id string) string) string {
	text := r.Conclusion("FAILED ", dir, again)
	if !s.IsShort() {
		return text
	}

	const ruleRow, checkRow, maxRules = "  rule:", "  check:", 2
	omitted := ruleRow
	if rules := strings.Count(text, "\n"+ruleRow); 0 < rules && rules <= maxRules {
		omitted = checkRow
	}
	rows := slices.DeleteFunc(strings.Split(text, "\n"), func(row string) bool { return strings.HasPrefix(row, omitted) })

	// Separate the failure from the list above it, and give its observation more room.
	layout := strings.NewReplacer("\nFAILED ", "\n\nFAILED ", "\n          ", "\n  ")
	return layout.Replace(strings.Join(rows, "\n")) + "\n"
}

// verdictLine returns the verdict for a terminal. err is a failure of the command outside the checks.
func verdictLine(c report.Certificate, err error) string {
	word := c.Verdict.Word()
	hasGaps := len(c.Verdict.NotCovered) > 0 || len(c.Verdict.Inapplicable) > 0 || c.Verdict.ShortExploration != ""
	switch {
	case !c.Verdict.OK:
	case err != nil:
		word += ", with the error above"
	case !c.Verdict.Complete:
		word += ", no verdict on the backend"
	case hasGaps:
		word += ", with gaps"
	}
	return word + ": " + c.Tally()
}

// checkProgress shows how many checks have finished, and the time left once only the observation of
// the memory window remains.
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
