package lifetest

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/status"
)

const operatorName = "kim"

// operate does what an operator does with the anarchon command or the page. A refusal is part of the life.
func (l *life) operate(verb string, d time.Duration) {
	ctx := l.t.Context()
	op := operator.Operator{Store: l.store, Who: operatorName}
	until := forever // of a pause
	if d > 0 {
		until = time.Now().Add(d)
	}

	var err error
	switch verb {
	case "trigger":
		err = l.trigger(op, 0)

	case "rerun": // repeats the slot of the last call but one
		if len(l.calls) > 0 {
			err = l.trigger(op, l.calls[max(len(l.calls)-2, 0)].Slot)
		}

	case "rerun-missed":
		l.rerunMissed(op)

	case "stop":
		err = l.stop()

	case "close":
		l.close()

	case "close-slot":
		l.closeOverdueSlot()

	case "pause":
		l.letRun(func() { _, err = op.Pause(ctx, jobName, d) })
		if err == nil {
			l.pauses.holdUntil(until)
		}

	case "pause-all":
		if until.After(l.allPauses.end()) { // this pause is never shortened
			l.allPauses.holdUntil(until)
			l.letRun(func() { _, err = op.PauseAll(ctx, d, operator.PauseAllOptions{}) })
			l.must(err)
		}

	case "resume":
		l.pauses.set(false)
		l.allPauses.set(false)
		l.letRun(func() {
			_, _ = op.ResumeAll(ctx)
			_, _ = op.Resume(ctx, jobName)
		})

	case "forget":
		if l.isHosted() {
			return
		}
		l.letRun(func() { err = op.Forget(ctx, jobName) })
		if err == nil {
			l.recordForgotten()
		}
	}

	if err != nil {
		l.tracef("refused: %v", err)
	}
}

// trigger requests a manual run, which repeats the slot unless that is 0.
func (l *life) trigger(op operator.Operator, slot int64) (err error) {
	l.lastTriggeredAt = time.Now()
	l.triggeredAt = cmp.Or(l.triggeredAt, l.lastTriggeredAt)
	request := operator.TriggerRequest{Job: jobName, Named: true, Rerun: slot}
	l.letRun(func() { _, err = operator.Trigger(l.t.Context(), op, request, overview.TriggerSchedule) })
	return err
}

// rerunMissed repeats the newest slot that runs has shown as missed.
func (l *life) rerunMissed(op operator.Operator) {
	for _, s := range slices.Backward(l.slots) {
		if !s.wasShownAsMissed || !s.isSure {
			continue
		}

		err := l.trigger(op, s.at.UnixMilli())
		if errors.Is(err, operator.ErrCannotRerun) {
			l.disagree(&disagreement{view: runs, what: "shows a missed slot that cannot be repeated", slot: s.at, detail: err.Error()})
		}
		return
	}
}

// stop stops the runs that the operator sees as unfinished.
func (l *life) stop() error {
	ctx := l.t.Context()
	now := time.Now()
	activity, err := operator.ReadActivity(ctx, l.store, jobName)
	l.must(err)

	for _, run := range activity.Runs {
		l.recordStopped(run.Token, now)
	}
	l.openPage()
	l.letRun(func() { err = l.admin.Stop(ctx, jobName, core.By{Who: operatorName}) })
	for _, run := range activity.Runs { // a handler may have ended meanwhile
		l.recordStopped(run.Token, now)
	}
	return err
}

// close closes everything for which the job needs attention.
func (l *life) close() {
	mustSucceed := l.isCloseNeeded()
	refusal := l.submit("do=close")
	switch {
	case refusal == "":
		l.recordClosed()
	case mustSucceed:
		l.disagree(&disagreement{view: page, what: "refuses to close a failed or missed slot", detail: refusal})
	}
	l.compareJobPage()
}

// closeOverdueSlot closes the newest slot by name, if the slot has not run and is certainly overdue.
func (l *life) closeOverdueSlot() {
	s := l.lastSlot()
	if s == nil || !l.isOverdueSlot(s) {
		return
	}

	refusal := l.submit(fmt.Sprint("do=close&upto=", s.at.UnixMilli()))
	switch {
	case refusal == "":
		l.recordClosed()
		s.closedAt = time.Now()
		s.mayBeClosed = true
	case l.maxRuns == 0 && !l.mayRefuseClose():
		l.disagree(&disagreement{view: page, what: "refuses to close an overdue slot", slot: s.at, detail: refusal})
	}
}

// openPage creates the page when it is first needed. One page serves the whole life, so that its caches are
// tested too.
func (l *life) openPage() {
	if l.page != nil {
		return
	}

	var err error
	discard := slog.New(slog.DiscardHandler)
	l.admin, err = core.New(l.store, core.Options{Logger: discard})
	l.must(err)
	l.page = status.New(l.admin, status.Options{
		Visitor: func(*http.Request) status.Visitor { return status.Visitor{Name: operatorName, May: status.All} },
		Logger:  discard,
	})
}

// get returns the body of the page with the query.
func (l *life) get(query string) []byte {
	l.openPage()
	response := httptest.NewRecorder()
	l.page.ServeHTTP(response, httptest.NewRequest("GET", "/?"+query, nil))
	return response.Body.Bytes()
}

var (
	formAction  = regexp.MustCompile(`<form id="ask"[^>]* action="([^"]*)"`)
	hiddenField = regexp.MustCompile(`<input type="hidden" name="([^"]*)" value="([^"]*)"`)
	formRefusal = regexp.MustCompile(`role="alert">([^<]*)`)
)

// submit opens a form of the job, and confirms it as a browser does. It returns the page's refusal, or "".
func (l *life) submit(query string) (refusal string) {
	body := string(l.get("job=" + jobName + "&" + query))

	if strings.Contains(body, `<button id="do"`) {
		fields := url.Values{"why": {"done by other means"}}
		for _, field := range hiddenField.FindAllStringSubmatch(body, -1) {
			fields.Add(field[1], html.UnescapeString(field[2]))
		}

		action := html.UnescapeString(formAction.FindStringSubmatch(body)[1])
		request := httptest.NewRequest("POST", "/"+action, strings.NewReader(fields.Encode()))
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		response := httptest.NewRecorder()
		l.letRun(func() { l.page.ServeHTTP(response, request) })
		if response.Code == http.StatusSeeOther {
			return ""
		}
		body = response.Body.String()
	}

	refusal = "no form"
	if match := formRefusal.FindStringSubmatch(body); match != nil {
		refusal = html.UnescapeString(match[1])
	}
	l.tracef("refused: %s", refusal)
	return refusal
}
