package runscmd

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

func TestRetry(t *testing.T) {
	const schedule = "0 3 * * * UTC"
	h := cmdtest.NewHistory(t, store.KindLease)
	slot := cmdtest.At(t, "1 03:00")
	h.Clock.Set(store.Time(slot - 1000))
	mail := []string{"mail"}
	definitions := func() map[string]control.Definition {
		return map[string]control.Definition{"mail": {Schedule: schedule, Overlap: "skip", RetryFor: time.Hour}}
	}
	if _, err := operator.RegisterJobs(t.Context(), h, mail, definitions); err != nil {
		t.Fatal(err)
	}

	// The slot fails, and retry 1 starts. It is stored one millisecond later, but shown under the slot.
	h.Run("mail", schedule, "1 03:00", time.Minute, store.OutcomeFailed)
	h.Clock.Advance(time.Minute)
	won, err := h.Claim(t.Context(), store.ClaimRequest{
		Job: "mail", Slot: slot + 1, ID: store.NewClaimID(), Instance: "a" + control.AskedBy + control.RetryRequester(1) + control.RerunSuffix(slot),
		Reason: store.ReasonScheduled, Lease: time.Minute, MaxLate: time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 100, Schedule: schedule,
	})
	if err != nil {
		t.Fatal(err)
	}
	wantOutput(t, h, runsOptions{}, "mail  2027-03-01 03:00:00  1        a       1m\n    retry 1\n")
	wantOutput(t, h, runsOptions{json: true}, `"slot":"2027-03-01T03:00:00Z"`, `"holder":"a"`, `"retry":1`)

	// Retry 1 fails too. Every view shows when retry 2 is due, and when the retries end.
	finish := store.FinishRequest{Job: "mail", Slot: slot + 1, Token: won.Token, Outcome: store.OutcomeFailed, Error: "relay down"}
	if _, err := h.Finish(t.Context(), finish); err != nil {
		t.Fatal(err)
	}
	const due, dueJSON = "retry 2 is due at 2027-03-01 03:03:", `"retry":1,"retryAt":"2027-03-01T03:03:`
	wantOutput(t, h, runsOptions{}, "03:00:00  failed", "    retry 1\n    error: relay down\n    "+due)
	wantOutput(t, h, runsOptions{jobs: mail}, "mail: "+due, "03:00:00  1        a         retry 1    failed  +2m")
	wantOutput(t, h, runsOptions{jobs: mail, json: true}, `"byHand":false,`+dueJSON, `"error":"no space left","byHand":false}`)
	wantOutput(t, h, runsOptions{overviewOnly: true, json: true}, dueJSON, `"failedSlot":"2027-03-01T03:00:00Z"`)

	const limit, limitJSON = "retries end at 2027-03-01 04:00:00", `"retryUntil":"2027-03-01T04:00:00Z"`
	wantOutput(t, h, runsOptions{}, limit)
	wantOutput(t, h, runsOptions{jobs: mail}, limit)
	wantOutput(t, h, runsOptions{jobs: mail, json: true}, limitJSON)
	wantOutput(t, h, runsOptions{overviewOnly: true, json: true}, limitJSON)

	report, err := overview.Check(t.Context(), h, overview.CheckOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for asJSON, want := range map[bool]string{false: "mail: failed, slot 2027-03-01 03:00:00 UTC (retry 1), last run on a: relay down; " + due, true: dueJSON} {
		var out strings.Builder
		if err := (runsOptions{json: asJSON, loc: time.UTC}).printCheck(&out, &out, report); err == nil || !strings.Contains(out.String(), want) {
			t.Errorf("-check returned %v and printed %q, want an error and %q", err, &out, want)
		}
		if asJSON && !strings.Contains(out.String(), limitJSON) {
			t.Errorf("-check printed %q, want %q", &out, limitJSON)
		}
	}

	h.PauseJob("mail", "1 03:03", store.Forever, "")
	wantOutput(t, h, runsOptions{jobs: mail}, "retry 2 is held by the pause, and is dropped unless the job is resumed before 2027-03-01 04:00:00")
}
