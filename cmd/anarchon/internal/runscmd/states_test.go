package runscmd

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// The job's only run is on March 1 at 03:00, and a slot can be caught up for two hours.
func TestWordsOfFindings(t *testing.T) {
	const daily = "0 3 * * * UTC"
	for name, c := range map[string]struct {
		outcome    store.Outcome // 0 for a run that never ends
		hasMaxRuns bool
		retryFor   time.Duration
		requested  bool // a manual run is requested
		now        string

		word, cause string
		namesClose  bool
	}{
		"overdue":                    {outcome: store.OutcomeSuccess, now: "2 03:10", word: "overdue", cause: "missed", namesClose: true},
		"overdue, with MaxRuns":      {outcome: store.OutcomeSuccess, hasMaxRuns: true, now: "2 03:10", word: "overdue", cause: "missed", namesClose: true},
		"overdue after a failure":    {outcome: store.OutcomeFailed, now: "2 03:10", word: "overdue", cause: "missed", namesClose: true},
		"overdue, run is requested":  {outcome: store.OutcomeSuccess, requested: true, now: "2 03:10", word: "overdue", cause: "missed"},
		"missed":                     {outcome: store.OutcomeSuccess, now: "2 05:10", word: "missed", cause: "missed", namesClose: true},
		"crashed":                    {now: "1 08:00", word: "crashed", cause: "missed", namesClose: true},
		"handed over":                {outcome: store.OutcomeReleased, now: "1 08:00", word: "handed over", cause: "missed", namesClose: true},
		"interrupted":                {outcome: store.OutcomeInterrupted, now: "1 08:00", word: "interrupted", cause: "failed"},
		"retry waits":                {outcome: store.OutcomeFailed, retryFor: time.Hour, now: "1 03:01", word: "failed", cause: "failed", namesClose: true},
		"retry waits, run requested": {outcome: store.OutcomeFailed, retryFor: time.Hour, requested: true, now: "1 03:01", word: "failed", cause: "failed"},
	} {
		t.Run(name, func(t *testing.T) {
			h := cmdtest.NewHistory(t, store.KindLease)
			took := time.Second
			if c.outcome == 0 {
				took = 0
			}
			h.Run("mail", daily, "1 03:00", took, c.outcome)
			now := cmdtest.At(t, c.now)
			h.Clock.Set(store.Time(now))

			var job control.Versioned[control.Job]
			job.Value.Definition = &control.Definition{
				Schedule:  daily,
				Since:     cmdtest.At(t, "1 02:00"),
				CatchUp:   2 * time.Hour,
				RetryFor:  c.retryFor,
				NoMaxRuns: !c.hasMaxRuns,
			}
			var namespace control.Versioned[control.Namespace]
			if c.requested {
				namespace.Value.Requests = []control.Request{{ID: now, Job: "mail", Who: "kim", Expires: now + time.Hour.Milliseconds()}}
			}
			records := []store.ControlRecord{job.Encode(control.JobKey("mail")), namespace.Encode(control.NamespaceKey)}
			if _, err := h.PutControl(t.Context(), store.PutControlRequest{Records: records}); err != nil {
				t.Fatal(err)
			}

			report, err := overview.Check(t.Context(), h, overview.CheckOptions{})
			if err != nil {
				t.Fatal(err)
			}
			var line, errs, asJSON strings.Builder
			runsOptions{loc: time.UTC}.printCheck(&line, &errs, report)
			runsOptions{json: true}.printCheck(&asJSON, &errs, report)

			if want := "mail: " + c.word + ", slot "; !strings.HasPrefix(line.String(), want) {
				t.Errorf("-check printed %q, want the prefix %q", &line, want)
			}
			printed, advice := line.String(), `"anarchon close"`
			if c.word == "overdue" {
				printed, advice = errs.String(), "\n  anarchon close -slot 2027-03-02T03:00:00Z mail\n"
			}
			if got := strings.Contains(printed, advice); got != c.namesClose {
				t.Errorf("-check names close: %t, want %t: %s", got, c.namesClose, &line)
			}
			if want := `"cause":"` + c.cause + `"`; !strings.Contains(asJSON.String(), want) {
				t.Errorf("-check -json printed %s, want %s", &asJSON, want)
			}
			if list := shown(t, h, runsOptions{limit: 20, overviewOnly: true}); !strings.Contains(list, "03:00:00  "+c.word+"  ") {
				t.Errorf("the list lacks the status %q:\n%s", c.word, list)
			}
		})
	}
}

func TestRunWithoutLeaseIsStarted(t *testing.T) {
	h := cmdtest.NewHistory(t, store.KindClaimOnly)
	h.Run("mail", "0 3 * * * UTC", "1 03:00", 0, 0)
	d, err := h.Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	for _, jobs := range [][]string{nil, {"mail"}} {
		var out strings.Builder
		if err := (runsOptions{jobs: jobs, limit: 20, loc: time.UTC}).show(t.Context(), &out, h, d); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(out.String(), "running") || !strings.Contains(out.String(), "  started  ") {
			t.Errorf("jobs %q: want the status started:\n%s", jobs, &out)
		}
	}
}
