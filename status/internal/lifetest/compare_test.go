package lifetest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/status"
)

// view is a place where a user sees the job's cause.
type view string

const (
	outside view = "the check from outside"
	inside  view = "the check by an instance"
	page    view = "the status page"
)

// disagreement describes a view that shows the wrong cause.
type disagreement struct {
	view view
	got  cause
	want cause
	why  string // the source of want
}

func (d *disagreement) String() string {
	return fmt.Sprintf("%s shows the cause %q, want %q, because %s", d.view, d.got, d.want, d.why)
}

// compareViews compares the checks with the rules, and the status page with the check from outside.
func (l *life) compareViews() {
	fromOutside := l.readCheck(nil)
	l.compareWithRules(outside, fromOutside, l.expect(0))

	// An instance that has the job waits for CatchUp, because it can still run the slot.
	if l.isHosted() {
		l.compareWithRules(inside, l.readCheck(l.job.Schedule), l.expect(max(l.job.Timing.CatchUp, 0)))
	}

	onPage := l.readPage()
	if onPage != fromOutside {
		l.disagree(&disagreement{view: page, got: onPage, want: fromOutside, why: "the check from outside does"})
	}
	l.recordCause(page, onPage)
	l.comparedAt = time.Now()
}

func (l *life) compareWithRules(v view, got cause, e expectation) {
	last := l.lastCauses[v]
	l.recordCause(v, got)

	switch {
	case got == none && e.required != none:
		l.disagree(&disagreement{view: v, got: got, want: e.required, why: "that rule holds"})
	case got != none && !slices.Contains(e.allowed, got):
		l.disagree(&disagreement{view: v, got: got, want: e.required, why: "the rule for " + string(got) + " does not hold"})
	case got == none && last != none && !l.mayCauseHaveEnded(l.comparedAt):
		l.disagree(&disagreement{view: v, got: got, want: last, why: "nothing has ended that cause"})
	}
}

func (l *life) recordCause(v view, c cause) {
	if c != l.lastCauses[v] {
		l.tracef("%s shows %q", v, c)
	}
	l.lastCauses[v] = c
}

// disagree ends the life, unless the disagreement is exempt.
func (l *life) disagree(d *disagreement) {
	for _, e := range exemptions {
		if e.applies(l, d) {
			if !l.exempted[e.name] {
				l.tracef("exempt (%s): %s", e.name, d)
			}
			l.exempted[e.name] = true
			return
		}
	}

	if l.disagreement == nil {
		l.disagreement = d
		l.tracef("wrong: %s", d)
	}
}

// readCheck returns the cause as an instance with the given schedule sees it, or a tool if it is nil.
func (l *life) readCheck(own core.Schedule) cause {
	options := overview.CheckOptions{Schedule: func(string) core.Schedule { return own }}
	report, err := overview.Check(l.t.Context(), l.store, options)
	l.must(err)

	if len(report.Findings) == 0 {
		return none
	}
	return cause(report.Findings[0].Cause)
}

// readPage returns the cause in the page's list of jobs. One page serves the whole life, so that
// its caches are tested too.
func (l *life) readPage() cause {
	if l.page == nil {
		viewer, err := core.New(l.store, core.Options{})
		l.must(err)
		l.page = status.New(viewer, status.Options{
			Visitor: func(*http.Request) status.Visitor { return status.Visitor{May: status.Look} },
		})
	}

	response := httptest.NewRecorder()
	l.page.ServeHTTP(response, httptest.NewRequest("GET", "/?format=json", nil))
	var list struct{ Jobs []struct{ Cause cause } }
	l.must(json.Unmarshal(response.Body.Bytes(), &list))

	if len(list.Jobs) == 0 {
		return none
	}
	return list.Jobs[0].Cause
}
