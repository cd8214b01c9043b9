package runscmd

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

func TestRunsShowsControlRecords(t *testing.T) {
	at := time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)
	now := at.UnixMilli()
	s := coretest.NewStore(store.KindLease, coretest.WithClock(coretest.NewClock(at)))
	if ans, err := s.Claim(t.Context(), operator.ManualClaim(store.JobState{}, "invoices/a", now, 0, "web-1")); err != nil || ans.Verdict != store.VerdictWon {
		t.Fatalf("Claim = %+v, %v; want a grant", ans, err)
	}

	definition := &control.Definition{Schedule: "0 3 * * * UTC", Since: now - 24*time.Hour.Milliseconds()}
	_, err := s.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{
		control.Versioned[control.Job]{Value: control.Job{Definition: definition}}.Encode(control.JobKey("invoices/new")),
		control.Versioned[control.Job]{Value: control.Job{Definition: definition}}.Encode(control.JobKey("mail")),
		control.Versioned[control.Job]{Value: control.Job{Definition: definition, ForgottenAt: now}}.Encode(control.JobKey("invoices/old")),
		control.Versioned[control.Namespace]{Value: control.Namespace{
			Pause: control.NamespacePause{From: now, Until: store.Forever, By: "lee", Why: "migration"},
			Requests: []control.Request{
				{Job: "invoices/a", ID: now, Who: "kim", Why: "empty report", Slot: now, Rerun: now - 1000, Outcome: control.Started},
				{Job: "invoices/new", ID: now, Who: "kim", Expires: now + 1000, WaitingFor: "an earlier slot"},
			},
			Cancellations: []control.Cancellation{{Job: "invoices/a", Slot: now, Who: "lee", At: now}},
		}}.Encode(control.NamespaceKey),
	}})
	if err != nil {
		testerr.Fatal(t, err)
	}

	d, err := s.Describe(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}

	common := []string{
		"The namespace is paused by lee, all jobs: migration (indefinitely).", "triggered by kim: empty report (repeats slot 2027-03-01 11:59:59)",
		"manual run requested by kim; waiting for an earlier slot", "stop requested by lee; no instance has acknowledged it yet",
	}
	for _, c := range []struct {
		jobs         []string
		want, absent string
	}{
		{nil, "not run: 2027-03-01 03:00:00 (missed)", "invoices/old"},
		{[]string{"invoices/*"}, "invoices/new: the job is registered and has not run yet.", "mail"},
	} {
		var out bytes.Buffer
		if err := (runsOptions{jobs: c.jobs, limit: 20, loc: time.UTC}).show(t.Context(), &out, s, d); err != nil {
			testerr.Fatal(t, err)
		}
		for _, want := range append(common, c.want) {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%q: the output lacks %q:\n%s", c.jobs, want, &out)
			}
		}
		if strings.Contains(out.String(), c.absent) {
			t.Errorf("%q: the output has %q:\n%s", c.jobs, c.absent, &out)
		}
	}
}

func TestLongJobNamesStayDistinguishable(t *testing.T) {
	long := strings.Repeat("x", 30)
	a := long + "a" + long
	b := long + "b" + long
	c := long + long + "/c"

	// Shortened in the middle, a and b would be equal.
	cells := jobCells([]string{a, b, c, c}, 40)
	for _, name := range []string{a, b} {
		if cells[name] != name {
			t.Errorf("the cell is %q, want the whole name %q", cells[name], name)
		}
	}
	if cells[c] == c || !strings.HasSuffix(cells[c], "/c") {
		t.Errorf("the cell is %q, want a shortened name that ends with /c", cells[c])
	}
}

func TestDamagedNamespaceRecordIsAWarning(t *testing.T) {
	h := cmdtest.NewHistory(t, store.KindLease)
	h.Run("mail", "0 3 * * * UTC", "1 03:00", time.Minute, store.OutcomeFailed)
	registered := control.Versioned[control.Job]{Value: control.Job{Definition: &control.Definition{Schedule: "0 5 * * * UTC"}}}
	records := []store.ControlRecord{{Key: control.NamespaceKey, Value: "[]"}, registered.Encode(control.JobKey("new"))}
	if _, err := h.PutControl(t.Context(), store.PutControlRequest{Records: records}); err != nil {
		testerr.Fatal(t, err)
	}

	for want, o := range map[string]runsOptions{
		"0 5 * * * UTC":      {},
		`"job":"new"`:        {overviewOnly: true, json: true},
		"mail, newest first": {jobs: []string{"mail"}},
	} {
		var warning string
		o.warn = func(text string) { warning = text }
		wantOutput(t, h, o, want, "no space left")
		if !strings.Contains(warning, `"namespace" is damaged`) {
			t.Errorf("%s: the warning is %q", want, warning)
		}
	}
}
