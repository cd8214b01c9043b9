package democmd

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// Whenever the demo starts, the victim's job is not due again before its run is taken over.
func TestDemoScheduleAllowsTakeover(t *testing.T) {
	minute := time.Date(2026, 1, 2, 15, 4, 0, 0, time.UTC)
	for second := range 60 {
		now := minute.Add(time.Duration(second)*time.Second + 400*time.Millisecond)
		jobs := demoJobsAt(now)
		i := slices.IndexFunc(jobs, func(j hostprog.Job) bool { return j.Name == victimJob })
		first := time.UnixMilli(jobs[i].First)
		if until := first.Sub(now); until < time.Second || until > firstSlotDelay {
			t.Errorf("at second %d the first slot is due in %v", second, until)
		}
		if left := jobs[i].Every - killAfter - demoLease; left < 30*time.Second {
			t.Errorf("the next slot comes %v after the takeover; want at least 30s", left)
		}
	}

	if shown := firstSlotDelay + killAfter + demoLease + 2*demoHeartbeat; minDemoLength < shown {
		t.Errorf("a demo of %v is accepted, and a takeover takes until %v", minDemoLength, shown)
	}
	if i := slices.IndexFunc(demoJobs, func(j hostprog.Job) bool { return j.First != 0 }); i >= 0 {
		t.Errorf("demoJobsAt modified the shared demoJobs: %v", demoJobs[i])
	}
}

// No job has a slot before the start of the demo, so the demo opens with scheduled runs.
func TestDemoHasNoEarlierSlots(t *testing.T) {
	now := time.Date(2026, 1, 2, 15, 4, 5, 9e8, time.UTC)
	for _, j := range demoJobsAt(now) {
		if j.First <= now.UnixMilli() {
			t.Errorf("the first slot of %s is %d; want a slot after the start at %d", j.Name, j.First, now.UnixMilli())
		}
	}
}

func TestDemoShowsOnlyTheStandbysOfTheVictim(t *testing.T) {
	for _, j := range demoJobs {
		var out strings.Builder
		s := supervisor{view: view{out: &out}, instances: map[string]*demoInstance{"A": {}}}
		s.handleLine(hostprog.Line{What: "backup", Instance: "A", Job: j.Name, Holder: "B-1"})
		if got, want := strings.Contains(out.String(), "is standby"), j.Name == victimJob; got != want {
			t.Errorf("a standby of %s prints %q; want it shown: %v", j.Name, &out, want)
		}
	}
}

// On a terminal, an event overwrites the status lines, which are redrawn below it. Other outputs
// get only events.
func TestView(t *testing.T) {
	t.Setenv("NO_COLOR", "")
	const (
		eraseBelow  = "\r\x1b[J"
		statusLines = "A\nB\n\x1b[A\x1b[A" // ends with the cursor two lines up
		greenEvent  = "\x1b[32mA RUNS\x1b[m\n"
	)
	for live, want := range map[bool]string{
		false: "A RUNS\n",
		true:  eraseBelow + statusLines + eraseBelow + greenEvent + statusLines,
	} {
		var out strings.Builder
		v := view{out: &out, live: live}
		v.draw("", []string{"A", "B"})
		v.printEvent("A RUNS")
		if out.String() != want {
			t.Errorf("got %q, want %q", &out, want)
		}
	}
}
