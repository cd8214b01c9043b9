package croncmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestClosedByFindsOnlyTheRunsThatTheGrantClosed(t *testing.T) {
	grant := store.Attempt{Slot: 30, Attempt: 1, Token: 9, Status: store.StatusRunning, StartedAt: 300}
	between := store.Attempt{Slot: 20, Attempt: 1, Token: 5, Status: store.StatusSuccess, StartedAt: 200, EndedAt: 201}
	// The run in question has slot 10. A grant that closes it sets its end to the grant's start, 300.
	interrupted := func(endedAt int64, text string) store.Attempt {
		return store.Attempt{Slot: 10, Attempt: 1, Token: 1, Status: store.StatusInterrupted, EndedAt: endedAt, Error: text}
	}
	handedOver := func(endedAt int64) store.Attempt {
		a := interrupted(endedAt, "instance stops")
		a.HandedOver = true
		return a
	}
	takeover := grant
	takeover.Slot = 10
	takeover.Attempt = 2

	for name, c := range map[string]struct {
		history []store.Attempt
		want    string // the slot and the cause of the closed run
	}{
		"crashed":                           {[]store.Attempt{grant, interrupted(300, "")}, "10 died"},
		"crashed behind a newer run":        {[]store.Attempt{grant, between, interrupted(300, "")}, "10 died"},
		"closed by an earlier claim":        {[]store.Attempt{grant, interrupted(250, "")}, ""},
		"stopped in the same millisecond":   {[]store.Attempt{grant, interrupted(300, "stopped by kim")}, ""},
		"taken over":                        {[]store.Attempt{takeover, interrupted(300, "")}, ""},
		"handed over":                       {[]store.Attempt{grant, handedOver(150)}, "10 interrupted"},
		"handed over before an earlier run": {[]store.Attempt{grant, between, handedOver(150)}, ""},
		"handed over after the grant":       {[]store.Attempt{grant, handedOver(350)}, ""},
		"succeeded":                         {[]store.Attempt{grant, between}, ""},
		"the grant was trimmed":             {[]store.Attempt{interrupted(300, "")}, ""},
	} {
		var got string
		for _, f := range closedBy("job", grant.Token, c.history) {
			got += fmt.Sprint(f.slot, " ", f.cause)
		}
		if got != c.want {
			t.Errorf("%s: closed %q, want %q", name, got, c.want)
		}
	}
}

func TestReportKeepsOutputOutOfMailSyntax(t *testing.T) {
	const output = "Bcc: other@example.com\n.\r\n~!date\r.\nlast"
	report := failure{job: "job", cause: causeFailed, reason: output, stdout: output, stderr: output}.report()
	if !strings.HasPrefix(report, "\n") {
		t.Errorf("report = %q, want an empty first line", report)
	}
	if strings.Contains(report, "\r") {
		t.Errorf("report = %q, want no carriage return", report)
	}
	if strings.Count(report, "\n  last\n") != 3 {
		t.Errorf("report = %q, want the last line of the reason and of both streams", report)
	}

	for _, start := range []string{"Bcc", ".", "~"} {
		if strings.Contains(report, "\n"+start) {
			t.Errorf("a line starts with %q: %q", start, report)
		}
	}
}
