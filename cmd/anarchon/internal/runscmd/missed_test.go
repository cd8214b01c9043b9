package runscmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// lostNights returns a store in which the job nightly has missed the days 3, 4 and 6.
func lostNights(t *testing.T) cmdtest.History {
	h := cmdtest.NewHistory(t, store.KindLease)
	for _, day := range []string{"1", "2", "5"} {
		h.Run("nightly", "30 2 * * * UTC", day+" 02:30", time.Minute, store.OutcomeSuccess)
	}
	h.Clock.Set(store.Time(cmdtest.At(t, "6 09:00")))
	return h
}

func shown(t *testing.T, s store.Store, o runsOptions) string {
	t.Helper()
	o.loc = time.UTC
	var out bytes.Buffer
	if err := o.show(t.Context(), &out, s, store.Description{Kind: store.KindLease, History: true}); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestHistoryListsSlotsThatDidNotRun(t *testing.T) {
	var reads atomic.Int64
	s := wrap.Observe(lostNights(t), func(_ context.Context, _ time.Time, request, _ any, _ error) {
		if _, isHistory := request.(store.HistoryRequest); isHistory {
			reads.Add(1)
		}
	})

	const want = `No unfinished runs.

nightly, newest first (times in UTC):
  slot                 attempt  instance  reason     status     started  took
  2027-03-06 02:30:00  not run (missed)
  2027-03-05 02:30:00  1        a         scheduled  succeeded  +0s      1m
  2027-03-04 02:30:00  not run (missed), 2 slots since 2027-03-03 02:30:00
  2027-03-02 02:30:00  1        a         scheduled  succeeded  +0s      1m
  2027-03-01 02:30:00  1        a         scheduled  succeeded  +0s      1m
` + legend + "\n"
	if got := shown(t, s, runsOptions{jobs: []string{"nightly"}, limit: 20}); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := reads.Load(); got != 1 {
		t.Errorf("the history was read %d times, want once", got)
	}

	got := shown(t, s, runsOptions{jobs: []string{"nightly"}, limit: 1})
	if !strings.Contains(got, "2027-03-06 02:30:00  not run") || strings.Contains(got, "2027-03-04") {
		t.Errorf("-n 1: want only the slots since the last attempt:\n%s", got)
	}

	got = shown(t, s, runsOptions{jobs: []string{"nightly"}, limit: 20, json: true})
	if strings.Count(got, "\n") != 3 || strings.Count(got, `{"attempt":`) != 3 {
		t.Errorf("-json: want only the three attempts:\n%s", got)
	}
}

// withoutStates is a store whose query for jobs fails.
type withoutStates struct{ *coretest.Store }

func (withoutStates) Jobs(context.Context, store.JobsRequest) (store.JobsAnswer, error) {
	return store.JobsAnswer{}, errors.New("permission denied")
}

func TestHistoryWarnsIfItCannotFindMissedSlots(t *testing.T) {
	var warning string
	o := runsOptions{jobs: []string{"nightly"}, limit: 20, warn: func(text string) { warning = text }}
	if got := shown(t, withoutStates{lostNights(t).Store}, o); strings.Count(got, "succeeded") != 3 {
		t.Errorf("want the three attempts:\n%s", got)
	}
	if !strings.Contains(warning, "did not run are not shown: jobs: permission denied") {
		t.Errorf("the warning is %q, want one about the slots that did not run", warning)
	}
}

func TestOverviewHasTheStatusOfCheck(t *testing.T) {
	h := lostNights(t)
	h.Run("failing", "0 3 * * * UTC", "6 03:00", time.Minute, store.OutcomeFailed)
	h.Run("healthy", "0 3 * * * UTC", "6 03:00", time.Minute, store.OutcomeSuccess)

	// Only an attempt that is older than a day shows that a run of three hours is usual.
	h.Run("slow", "0 * * * * UTC", "4 01:00", 170*time.Minute, store.OutcomeSuccess)
	for hour := range 24 {
		h.Run("slow", "0 * * * * UTC", fmt.Sprintf("5 %02d:00", hour), time.Minute, store.OutcomeSuccess)
	}
	h.Run("slow", "0 * * * * UTC", "6 07:00", 0, 0)
	h.Run("stuck", "0 * * * * UTC", "6 07:00", 0, 0)
	h.Clock.Set(store.Time(cmdtest.At(t, "6 09:10")))

	report, err := overview.Check(t.Context(), h, overview.CheckOptions{})
	if err != nil {
		t.Fatal(err)
	}
	causes := map[string]overview.Cause{}
	for _, f := range report.Findings {
		causes[f.Job] = f.Cause
	}

	want := map[string]string{"failing": "failed", "healthy": "succeeded", "nightly": "missed", "slow": "running", "stuck": "blocked"}
	for _, args := range [][]string{nil, {"*"}} {
		o := runsOptions{jobs: args, limit: 2, overviewOnly: true}
		text := shown(t, h, o)
		for job, status := range want {
			_, row, _ := strings.Cut(text, "\n  "+job+" ")
			row, _, _ = strings.Cut(row, "\n")
			if !strings.Contains(row, "  "+status+"  ") {
				t.Errorf("%v: %s does not have the status %s:\n%s", args, job, status, text)
			}
		}
		if !strings.Contains(text, "    last run: succeeded\n") {
			t.Errorf("%v: the status of nightly's last run is missing:\n%s", args, text)
		}
	}

	for job := range want {
		line := shown(t, h, runsOptions{jobs: []string{job}, limit: 2, overviewOnly: true, json: true})
		_, cause, _ := strings.Cut(line, `"cause":`)
		if got := strings.Trim(cause, "\"}\n"); got != string(causes[job]) {
			t.Errorf("%s has the cause %q in JSON, but -check reports %q", job, got, causes[job])
		}
	}
}

// A job that may be waiting for capacity is reported only if all jobs were read, and none is running.
func TestOverviewReportsWaitingJobOfIdleNamespace(t *testing.T) {
	const daily = "0 3 * * * UTC"
	h := cmdtest.NewHistory(t, store.KindLease)
	h.Run("mail", daily, "1 03:00", time.Minute, store.OutcomeSuccess)

	var record control.Versioned[control.Job]
	record.Value.Definition = &control.Definition{Schedule: daily, Since: cmdtest.At(t, "1 02:00"), CatchUp: 12 * time.Hour}
	put := store.PutControlRequest{Records: []store.ControlRecord{record.Encode(control.JobKey("mail"))}}
	if _, err := h.PutControl(t.Context(), put); err != nil {
		t.Fatal(err)
	}
	h.Clock.Set(store.Time(cmdtest.At(t, "2 08:00")))

	for args, want := range map[string]bool{"": true, "m*": true, "mail": false} {
		text := shown(t, h, runsOptions{jobs: strings.Fields(args), limit: 20, overviewOnly: true})
		if got := strings.Contains(text, "  overdue  "); got != want {
			t.Errorf("%q: the status is overdue: %t, want %t:\n%s", args, got, want, text)
		}
	}

	if text := shown(t, h, runsOptions{jobs: []string{"mail"}, limit: 20}); !strings.Contains(text, "mail: due: 2027-03-02 03:00:00, waiting") {
		t.Errorf("the history does not name the waiting slot:\n%s", text)
	}
}
