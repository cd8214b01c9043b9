package lifetest

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// view is where a user sees something wrong.
type view string

const (
	outside view = "the check from outside"
	inside  view = "the check by an instance"
	page    view = "the status page"
	runs    view = "runs"
	fleet   view = "the fleet"
)

// disagreement describes a view that contradicts the rules. It concerns a cause, or else has what.
type disagreement struct {
	view view

	got  cause
	want cause
	why  string // the source of want

	isBetweenViews bool // want is what another view shows, and not what the rules say

	what   string    // what the view does wrong, without times or numbers
	slot   time.Time // the slot that what concerns, if any
	shown  reason    // for that slot, if the reason is wrong
	detail string
}

const nothingEnded = "nothing has ended that cause"

// kind is the same for all disagreements that probably have the same explanation.
func (d *disagreement) kind() string {
	if d.what != "" {
		return fmt.Sprintf("%s %s", d.view, d.what)
	}
	return fmt.Sprintf("%s shows the cause %q, want %q, because %s", d.view, d.got, d.want, d.why)
}

func (d *disagreement) String() string {
	text := d.kind()
	if !d.slot.IsZero() {
		text += ": slot " + clock(d.slot)
	}
	if d.detail != "" {
		text += ": " + d.detail
	}
	return text
}

// compareViews compares the checks with the rules, and the status page with the check from outside.
func (l *life) compareViews() {
	if l.isStoreDown {
		clear(l.lastCauses)
		return
	}

	fromOutside := l.readCheck(nil)
	l.compareWithRules(outside, fromOutside, l.expectFromOutside())

	// An instance that has the job waits for CatchUp, because it can still run the slot.
	if l.isHosted() {
		l.compareWithRules(inside, l.readCheck(l.job.Schedule), l.expect(l.longestCatchUp()))
	}

	onPage := l.readPage()
	if l.maxRuns > 0 { // the page can wait longer than the check for a job that may lack capacity
		l.compareWithRules(page, onPage, l.expectFromOutside())
	} else if onPage != fromOutside {
		l.disagree(&disagreement{view: page, got: onPage, want: fromOutside, why: "the check from outside does", isBetweenViews: true})
	}
	l.recordCause(page, onPage)
	l.comparedAt = time.Now()

	l.compareHistory()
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
		l.disagree(&disagreement{view: v, got: got, want: last, why: nothingEnded})
	}
}

func (l *life) recordCause(v view, c cause) {
	if c != l.lastCauses[v] {
		l.tracef("%s shows %q", v, c)
	}
	l.lastCauses[v] = c
}

// disagree records the first disagreement of each kind, unless the disagreement is exempt.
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

	if l.disagreements[d.kind()] == nil {
		l.disagreements[d.kind()] = slices.Clone(l.played)
		l.tracef("wrong: %s", d)
	}
}

// readCheck returns the cause as an instance with the given schedule sees it, or a tool if it is nil.
func (l *life) readCheck(own core.Schedule) cause {
	options := overview.CheckOptions{Jobs: []string{jobName + "*"}, Schedule: func(string) core.Schedule { return own }}
	report, err := overview.Check(l.t.Context(), l.store, options)
	l.must(err)

	if len(report.Findings) == 0 {
		return none
	}
	return cause(report.Findings[0].Cause)
}

// readPage returns the cause in the page's list of jobs.
func (l *life) readPage() cause {
	var list struct{ Jobs []struct{ Cause cause } }
	l.must(json.Unmarshal(l.get("format=json&q="+jobName), &list))

	if len(list.Jobs) == 0 {
		return none
	}
	return list.Jobs[0].Cause
}
