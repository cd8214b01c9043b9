package report

import (
	"bytes"
	_ "embed"
	"fmt"
	"html/template"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
)

//go:embed page.html
var pageText string

var pageTemplate = template.Must(template.New("page").Parse(pageText))

// page is the data for the HTML template.
type page struct {
	Cert     Certificate
	Answers  []answer
	Memory   string   // the declared memory window
	Advice   string   // how to cover the memory window; empty if there is nothing to do
	Gaps     []gap    // the checks that were not covered
	Untested []string // what was not covered, but has no check
	Skipped  []gap    // the checks that do not apply to the backend
	Problems []string // that belong to no check
	Bad      []badCheck
	Families []family
	Figures  []measurement
}

// badCheck is a check whose outcome is fail or error.
type badCheck struct {
	Checked
	Rules []promise.Promise
	Again string
}

type family struct {
	Name           string
	Passed, Others int
	Seconds        float64
	Width          int // width of the time bar, as a percentage of the slowest family
}

type measurement struct {
	ID string
	kit.Figure
}

// HTML returns the report as one self-contained page. It opens with the verdict, the answers and
// what was not covered. The failures follow.
func (r *Report) HTML() ([]byte, error) {
	cert := r.Certificate()
	p := page{
		Cert:     cert,
		Answers:  cert.answers(),
		Memory:   cert.Description.memoryText(),
		Advice:   cert.windowAdvice(),
		Gaps:     cert.gaps(Checked.isNotCovered),
		Untested: cert.untested(),
		Skipped:  cert.gaps(Checked.isInapplicable),
		Problems: r.otherProblems(),
	}

	byID := map[string]Checked{}
	for _, c := range p.Cert.Checks {
		byID[c.ID] = c
		for _, f := range c.Figures {
			p.Figures = append(p.Figures, measurement{ID: c.ID, Figure: f})
		}
	}

	for _, res := range r.distinctFailures() {
		c := byID[res.Check.ID]
		c.Reason = res.Reason
		bad := badCheck{Checked: c, Rules: res.Rules(), Again: fmt.Sprintf("-run '%s$' -seed %d", c.ID, r.Seed)}
		if r.Again != nil {
			bad.Again = r.Again(c.ID)
		}
		p.Bad = append(p.Bad, bad)
	}

	longest := time.Nanosecond // not zero, because it is a divisor
	for _, f := range r.families() {
		longest = max(longest, f.took)
	}
	for _, f := range r.families() {
		passed := f.count(kit.Pass)
		p.Families = append(p.Families, family{
			Name:    f.name,
			Passed:  passed,
			Others:  len(f.results) - passed,
			Seconds: f.took.Seconds(),
			Width:   int(100 * f.took / longest),
		})
	}

	var b bytes.Buffer
	if err := pageTemplate.Execute(&b, p); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}
