package status

import (
	"strconv"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// rerun repeats a slot of job j successfully. The namespace record has no request for the run.
func (h history) rerun(slot time.Time) {
	holder := "a" + control.AskedBy + "kim" + control.RerunSuffix(slot.UnixMilli())
	h.run(run{job: "j", schedule: hourly, slot: time.Now(), on: holder, byHand: true, took: time.Second, outcome: store.OutcomeSuccess})
	h.advance(2 * refreshInterval)
}

// The slot of 12:00 has failed, and the test starts at 12:44:30. Only a re-run of that slot clears the failure.
func TestRerunOfOlderSlotKeepsJobFailing(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h, noon := failedJob(t), time.Now().Truncate(time.Hour)
		page := pageOf(t, h.Store, asKim)
		h.rerun(noon.Add(-time.Hour))
		wantText(t, pageText(get(t, page, "")), "1 failing", "Needs attention j failed 2000-01-05 12:00:01 UTC on a disk full")
		wantText(t, pageText(get(t, page, "?job=j")), "The run scheduled for 2000-01-05 12:00:00 UTC did not succeed", "Run this slot again")
		wantText(t, get(t, page, "?format=json"), `"failedSlot": "2000-01-05T12:00:00Z"`)

		h.rerun(noon)
		wantText(t, get(t, page, ""), "<b>0</b> failing", "1 failed, repeated successfully")
		text := pageText(get(t, page, "?job=j"))
		wantText(t, text, "12:00:00 UTC failed repeated successfully at 2000-01-05 12:44:32 UTC")
		wantNoText(t, text, "Run this slot again", "Needs attention")
		wantText(t, get(t, page, "?job=j&format=json"), `"repeatedBy": "2000-01-05T12:44:32Z"`)
	})
}

// The job last ran at 10:00, so it has missed 11:00 and 12:00. It is failing until 12:00 is repeated.
func TestRerunOfOlderSlotKeepsJobMissed(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := newHistory(t)
		noon := time.Now().Truncate(time.Hour)
		h.run(run{job: "j", schedule: hourly, slot: noon.Add(-2 * time.Hour), on: "a", took: time.Second, outcome: store.OutcomeSuccess})
		h.register(noon.Add(-121*time.Minute), "j")
		page := pageOf(t, h.Store, asKim)

		h.rerun(noon.Add(-time.Hour))
		wantText(t, pageText(get(t, page, "")), "1 failing", "j missed 2000-01-05 12:00:00 UTC")
		wantText(t, pageText(get(t, page, "?job=j")), "11:00:00 UTC missed repeated successfully", "12:00:00 UTC missed No instance")

		h.rerun(noon)
		wantText(t, pageText(get(t, page, "")), "0 failing")
	})
}

// "Run now" offers the slot of 12:00 first, for as long as that slot needs a re-run.
func TestRunNowOffersUndoneSlot(t *testing.T) {
	for outcome, newHistoryOf := range map[string]func(*testing.T) history{
		"did not succeed": failedJob,
		"was missed": func(t *testing.T) history {
			h := newHistory(t)
			h.register(time.Now().Add(-time.Hour), "j")
			h.advance(0)
			return h
		},
	} {
		atNoon(t, func(t *testing.T) {
			h := newHistoryOf(t)
			noon := time.Now().Truncate(time.Hour)
			page := pageOf(t, h.Store, asKim)
			rerunQuery := "rerun=" + strconv.FormatInt(noon.UnixMilli(), 10)

			form := get(t, page, "?job=j&do=run")
			wantText(t, pageText(form), "a scheduled slot that "+outcome, "2000-01-05 12:00:00 UTC", "Start a new slot instead")
			wantText(t, form, rerunQuery, "new=1")
			wantNoText(t, get(t, page, "?job=j&do=run&"+rerunQuery), "new slot")

			form = get(t, page, "?job=j&do=run&new=1")
			wantText(t, form, "starts a new slot", `name="new"`)
			wantNoText(t, form, "rerun")

			h.rerun(noon)
			form = get(t, page, "?job=j&do=run")
			wantText(t, pageText(form), "kim already repeated an earlier slot", "Start another run")
			wantNoText(t, form, "rerun")
		})
	}
}

func TestRunNowOffersSlotOfOverdueOneOffJob(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := newHistory(t)
		noon := time.Now().Truncate(time.Hour)
		definition := control.Definition{Schedule: "at " + noon.UTC().Format(time.RFC3339), Since: noon.Add(-time.Hour).UnixMilli(), CatchUp: time.Hour}
		record := control.Versioned[control.Job]{Value: control.Job{Definition: &definition}}
		h.check(h.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{record.Encode(control.JobKey("j"))}}))
		h.advance(0)

		page := pageOf(t, h.Store, asKim)
		wantText(t, pageText(get(t, page, "?job=j&do=run")), "slot that is overdue", "2000-01-05 12:00:00 UTC", "Start a new slot instead")

		const newSlot = "?job=j&do=run&new=1"
		submit(t, page, newSlot, form(t, page, newSlot))
		h.editNamespace(func(n *control.Namespace) {
			if got := n.Requests[0].Rerun; got != 0 {
				t.Errorf("Rerun = %d, want 0 for a new slot", got)
			}
		})
	})
}

func TestRunNowOffersSlotOfOverdueRecurringJob(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := newHistory(t)
		since := time.Now().Add(-time.Hour).UnixMilli()
		definition := control.Definition{Schedule: "0 12 * * * UTC", Since: since, CatchUp: time.Minute, ExtendedCatchUp: 2 * time.Hour}
		record := control.Versioned[control.Job]{Value: control.Job{Definition: &definition}}
		h.check(h.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{record.Encode(control.JobKey("j"))}}))
		h.advance(20 * time.Minute)

		wantText(t, pageText(get(t, pageOf(t, h.Store, asKim), "?job=j&do=run")), "slot that is overdue", "2000-01-05 12:00:00 UTC")
	})
}
