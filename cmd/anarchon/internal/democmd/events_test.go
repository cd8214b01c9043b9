package democmd

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

func TestNarrate(t *testing.T) {
	t.Setenv("TZ", "UTC")
	at := time.Date(2026, 1, 1, 10, 0, 1, 0, time.Local)
	slot := time.Date(2026, 1, 1, 10, 0, 0, 0, time.Local).UnixMilli()
	for _, c := range []struct {
		line hostprog.Line
		want string // expected end of the sentence; "" for no sentence
	}{
		{hostprog.Line{What: "ready", Instance: "A"}, "is ready"},
		{hostprog.Line{What: "claim", Instance: "A", Job: "report", Answer: "won", Reason: "scheduled"}, ""},
		{hostprog.Line{What: "started", Instance: "A", Job: "report", Attempt: 1, Reason: "scheduled"}, "RUNS 10:00:00, attempt 1"},
		{hostprog.Line{What: "heartbeat", Instance: "A", Job: "report", Answer: "renewed"}, ""},
		{hostprog.Line{What: "backup", Instance: "B", Job: "report", Holder: "A-17", Left: 3 * time.Second}, "is standby of A for 10:00:00, lease left 3s"},
		{hostprog.Line{What: "skipped", Instance: "C", Job: "report", Reason: "overlap", Holder: "A-17"}, "skips 10:00:00: overlap, A holds an earlier run"},
		{hostprog.Line{What: "claim", Instance: "B", Job: "report", Answer: "won", Reason: "takeover", Attempt: 2}, "TAKES OVER 10:00:00: attempt 2"},
		{hostprog.Line{What: "claim", Instance: "C", Job: "report", Answer: "finished"}, "claims 10:00:00: already done"},
		{hostprog.Line{What: "claim", Instance: "C", Job: "report", Error: "outcome unknown"}, "claims 10:00:00: outcome unknown"},
		{hostprog.Line{What: "heartbeat", Instance: "A", Job: "report", Answer: "lost"}, ""},
		{hostprog.Line{What: "lost", Instance: "A", Job: "report", Attempt: 1}, "LOST 10:00:00 to another instance: its handler is cancelled"},
		{hostprog.Line{What: "interrupted", Instance: "B", Job: "report", Handed: true}, "hands 10:00:00 over"},
	} {
		c.line.At = at
		c.line.Slot = slot
		got := narrate(c.line)
		isUnwanted := c.want == "" && got != ""
		if isUnwanted || !strings.HasSuffix(got, c.want) {
			t.Errorf("%s by %s: %q, want it to end with %q", c.line.What, c.line.Instance, got, c.want)
		}
	}
}

func TestDemoInstanceStatus(t *testing.T) {
	var instance demoInstance
	at := time.Now()
	slot := at.UnixMilli()
	record := func(what string, attempt int) {
		instance.record(hostprog.Line{At: at, What: what, Instance: "A", Job: "report", Slot: slot, Attempt: attempt, Holder: "B-1"})
	}
	now := at.Add(1200 * time.Millisecond)
	status := func() string { return instance.status(now) }

	if got := status(); got != "starting" {
		t.Errorf("status before the instance has started: %q; want starting", got)
	}

	record("ready", 0)
	if got := status(); got != "waiting" {
		t.Errorf("status when ready = %q, want waiting", got)
	}

	record("backup", 0)
	if got := status(); !strings.HasPrefix(got, "waiting, standby for report") {
		t.Errorf("status = %q, want a standby for report", got)
	}

	record("started", 2)
	if got := status(); !strings.Contains(got, "(attempt 2) for 1.2s") {
		t.Errorf("status during the run = %q, want attempt 2 for 1.2s", got)
	}

	record("succeeded", 2)
	if got := status(); got != "waiting" {
		t.Errorf("status after the run = %q, want waiting", got)
	}
}
