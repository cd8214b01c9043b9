package runscmd

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// In a pipe, the tables fit into 110 columns with pod names as instances, and the distinguishing end of a
// longer name stays visible.
func TestRunsFit(t *testing.T) {
	const pod = "invoices-6f7d8c9b5d-x2k4q-1-72120f64"
	slot := time.Date(2027, 3, 1, 2, 30, 0, 0, time.UTC).UnixMilli()
	failed := store.Attempt{
		Slot: slot, Attempt: 2, Instance: pod, Reason: store.ReasonScheduled, Status: store.StatusInterrupted, HandedOver: true,
		StartedAt: slot + 30_800, EndedAt: slot + 7_530_800, Error: "instance stops",
	}
	early := failed
	early.Instance = "a-long-name-of-a-cluster." + pod
	early.StartedAt = slot - 200
	early.Error = ""

	var out bytes.Buffer
	o := runsOptions{loc: time.UTC}
	err := errors.Join(
		o.printUnfinished(&out, []store.UnfinishedRun{{Job: "invoices/nightly", Slot: slot, Attempt: 2, Holder: pod, Open: true}}, nil),
		o.printHistory(&out, &overview.Job{JobState: store.JobState{Job: "invoices/nightly"}}, []store.Attempt{failed, early}, nil))
	if err != nil {
		t.Fatal(err)
	}

	for line := range strings.Lines(out.String()) {
		if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > 110 {
			t.Errorf("%d columns: %s", n, line)
		}
	}
	for _, want := range []string{
		pod + "  scheduled  handed over  +30.8s   2h5m\n    error: instance stops\n",
		"…", "x2k4q-1-72120f64  scheduled", "  -200ms  ",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
}
