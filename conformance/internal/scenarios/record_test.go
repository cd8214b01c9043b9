package scenarios

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

func TestRecordRows(t *testing.T) {
	r := calmRecord()
	want := []string{"+0s #1 scheduled success", "+10s #1 scheduled interrupted", "+10s #2 takeover success"}
	if got := r.rows("j"); !slices.Equal(got, want) {
		t.Errorf("history rows = %q, want %q", got, want)
	}

	runs := r.runs("j")
	if len(runs) != 3 {
		t.Fatalf("runs = %+v, want 3", runs)
	}
	if run := runs[1]; run.how != "kill -9" || !run.end.Equal(ms(10_500)) {
		t.Errorf("the second run is %+v, want it ended by kill -9 at +10.5s", run)
	}
	if runs[2].how != "succeeded" {
		t.Errorf("the third run ended with %q, want succeeded", runs[2].how)
	}

	// Holds are measured from when a call was sent, which is 1 ms before its event.
	holds := r.holds()
	if len(holds) != 3 {
		t.Fatalf("holds = %+v, want 3", holds)
	}
	if hold := holds[0]; !hold.released || !hold.to.Equal(ms(1099)) {
		t.Errorf("the first hold is %+v, want it released at +1.099s", hold)
	}
	if hold := holds[1]; hold.released || !hold.to.Equal(ms(14_099)) {
		t.Errorf("the second hold is %+v, want it to expire at +14.099s", hold)
	}
}

// TestExpectationsCanFail checks that each kind of expectation passes on a matching record and
// fails on a modified one.
func TestExpectationsCanFail(t *testing.T) {
	takeover := startedWithin("j", 2, "kill -9", Timing.takeover, "lease + 2 heartbeats")
	for _, c := range []struct {
		name   string
		e      Expectation
		mutate func(*Record)
	}{
		{"history", history("j", calmRecord().rows("j")...), func(r *Record) { r.History["j"][2].Status = store.StatusRunning }},
		{"log matches", logMatches("j"), func(r *Record) { r.History["j"][0].Instance = "B-1" }},
		{"within its bound", takeover, func(r *Record) { r.Acts[killOfA].At = ms(10_500).Add(-Short.takeover() - Short.Margin) }},
		{"never early", neverEarly(), func(r *Record) { r.Lines[takeoverLine].At = ms(13_000) }},
		{"one at a time", oneAtATime("j"), func(r *Record) { r.Acts[killOfA].At, r.Acts[exitOfA].At = ms(14_900), ms(14_900) }},
		{"skips", skips("j", "+20s", "late"), func(r *Record) { r.Lines[skipLine].Reason = "overlap" }},
		{"emits", emits("", "succeeded", "j", "it ends well", nil), func(r *Record) { r.Lines = r.Lines[:firstSuccessLine] }},
		{"never emits", neverEmits("lost", "j", "nobody loses"), func(r *Record) { r.Lines[skipLine].What = "lost" }},
		{"starts", starts("j", 3), func(r *Record) { r.Lines = r.Lines[:firstSuccessLine] }},
		{"nothing open", nothingOpen(), func(r *Record) { r.Open = []store.UnfinishedRun{{Job: "j"}} }},
	} {
		if _, err := c.e.Check(calmRecord()); err != nil {
			t.Errorf("%s: the expectation fails on a matching record: %v", c.name, err)
		}

		r := calmRecord()
		c.mutate(r)
		if _, err := c.e.Check(r); err == nil {
			t.Errorf("%s: the expectation passes on a record that violates it", c.name)
		}
	}

	if n, _, _ := calmRecord().overlapping("j"); n != 1 {
		t.Errorf("overlapping reports %d concurrent handlers, want 1", n)
	}
}

// TestUnevenSpreadFailsUnlessMachineWasSlow checks that more than 90 of 100 runs on one instance fail
// the scenario, unless the machine was so late that the play is inconclusive.
func TestUnevenSpreadFailsUnlessMachineWasSlow(t *testing.T) {
	spread := hundredJobs().Lease[1]
	record := func(late time.Duration, maxRuns int) *Record {
		r := &Record{Zero: ms(0)}
		for i := range manyJobs {
			instance := "A"
			if i >= maxRuns {
				instance = "B"
			}
			r.Lines = append(r.Lines, hostprog.Line{What: "started", Instance: instance, Job: "j", Slot: int64(i), At: ms(0).Add(late)})
		}
		return r
	}

	for _, c := range []struct {
		late        time.Duration
		maxRuns     int
		ok, tooSlow bool
	}{
		{maxRuns: 90, ok: true},
		{maxRuns: 91},
		{late: time.Second, maxRuns: 91, tooSlow: true},
		{late: time.Second, maxRuns: 50, tooSlow: true},
	} {
		res := &Result{Record: record(c.late, c.maxRuns)}
		res.evaluate([]Expectation{spread})
		if err := res.Judged[0].Err; (err == nil) != c.ok || res.tooSlow() != c.tooSlow {
			t.Errorf("%d runs on one instance, started %v after the slot: error %v; want a pass: %t, too slow: %t",
				c.maxRuns, c.late, err, c.ok, c.tooSlow)
		}
	}
}

func TestPictureAndTimeline(t *testing.T) {
	r := calmRecord()
	r.Done = ms(20_500)
	res := &Result{Scenario: &Scenario{ID: 2, Title: "A <title> & more"}, Backend: "sqlite", Kind: store.KindLease, Record: r}

	svg := Picture(res)
	for _, want := range []string{
		"A &lt;title&gt; &amp; more", ">A holds #1<", "kill -9", "A runs j +0s, attempt 1: succeeded",
		"skips +20s", "prefers-color-scheme:dark",
	} {
		if !strings.Contains(svg, want) {
			t.Errorf("the picture lacks %q", want)
		}
	}
	if strings.Contains(svg, "NaN") || strings.Contains(svg, "Inf") {
		t.Error("the picture contains a non-finite number")
	}

	var b strings.Builder
	r.Timeline(&b)
	for _, want := range []string{
		"  +10.5s  A      KILLED with kill -9\n",
		"  +14.2s  B      claims +10s: won, attempt 2 (scheduled)\n",
		"  +20.0s  B      skips +20s: late\n",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("the timeline lacks %q:\n%s", want, b.String())
		}
	}
}

func TestLaneOf(t *testing.T) {
	for name, want := range map[string]string{"A": "A", "A.2": "A", "A.2-1796073568381": "A", "B-17": "B"} {
		if got := laneOf(name); got != want {
			t.Errorf("%s is in lane %q, want %q", name, got, want)
		}
	}
}

func TestTakeoverBounds(t *testing.T) {
	// These values appear as examples in the documentation.
	for _, c := range []struct{ lease, beat, want time.Duration }{
		{30 * time.Second, 5 * time.Second, 40 * time.Second},
		{6 * time.Second, time.Second, 8 * time.Second},
		{120 * time.Second, 5 * time.Second, 130 * time.Second},
	} {
		if got := (Timing{Lease: c.lease, Heartbeat: c.beat}).takeover(); got != c.want {
			t.Errorf("%v/%v: %v, want %v", c.lease, c.beat, got, c.want)
		}
	}
}
