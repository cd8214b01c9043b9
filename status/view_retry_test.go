package status

import (
	"net/http"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

const dailyAtNoon = "0 12 * * * UTC"

// inProgress is the outcome of a retry that has not ended.
const inProgress store.Outcome = 0

// retry runs retry n of the slot of job j at 12:00. A retry is stored as a run of its own, whose slot
// is n ms later and whose holder names the scheduled slot. The page must not show that encoding.
func (h history) retry(n int, outcome store.Outcome) {
	noon := time.Now().Truncate(time.Hour)
	r := run{
		job: "j", schedule: dailyAtNoon, slot: noon.Add(ms(int64(n))), late: time.Since(noon), outcome: outcome,
		on: "a" + control.AskedBy + control.RetryRequester(n) + control.RerunSuffix(noon.UnixMilli()),
	}
	if outcome != inProgress {
		r.took = time.Second
	}
	h.run(r)
	h.advance(2 * refreshInterval)
}

// retriedJob returns a store whose job j has failed at 12:00, and in its first retry just now.
func retriedJob(t *testing.T) history {
	h := newHistory(t)
	noon := time.Now().Truncate(time.Hour)
	h.clock.Set(noon.Add(-time.Minute))
	definitions := func() map[string]control.Definition {
		return map[string]control.Definition{"j": {Schedule: dailyAtNoon, RetryFor: time.Hour}}
	}
	if _, err := operator.RegisterJobs(t.Context(), h, []string{"j"}, definitions); err != nil {
		t.Fatal(err)
	}

	h.run(run{job: "j", schedule: dailyAtNoon, slot: noon, on: "a", took: time.Second, outcome: store.OutcomeFailed, text: "relay down"})
	h.retry(1, store.OutcomeFailed)
	return h
}

func TestSlotWithRetriesIsOneEntry(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := retriedJob(t)
		page := pageOf(t, h.Store, asKim)
		wantText(t, pageText(get(t, page, "")), "1 failing", "failed retry pending", "retry 2 is due at 2000-01-05 12:4")
		wantText(t, pageText(get(t, page, "?job=j")), "The run scheduled for 2000-01-05 12:00:00 UTC failed; retry 2 is due at", "a started retry 1 (token")
		wantText(t, pageText(get(t, page, "")), "retries end 2000-01-05 13:00:00")
		wantText(t, pageText(get(t, page, "?job=j")), "retries end at 2000-01-05 13:00:00")
		wantText(t, pageText(get(t, page, "?job=j&do=run")), "replaces retry 2")
		wantText(t, pageText(get(t, page, "?job=j&do=pause")), "is dropped if the job is still paused at 2000-01-05 13:00:00")

		h.advance(2 * time.Minute)
		wantText(t, pageText(get(t, page, "")), "retry 2 has been due since")

		h.retry(2, store.OutcomeSuccess)
		wantText(t, get(t, page, ""), "<b>0</b> failing", `"Recent runs: 1 succeeded"`)
		wantText(t, pageText(get(t, page, "?job=j")), "12:00:00 UTC succeeded 1s on a, retry 2", "Failed after 1s: relay down")
		wantNoText(t, get(t, page, "?job=j")+get(t, page, "?job=j&format=json"),
			"00:00.001", "00:00.002", "triggered", "asked by", "repeat", "Run this slot again", "Next retry")
	})
}

func TestRepeatFormIsRefusedAfterRetryHasStarted(t *testing.T) {
	for name, outcome := range map[string]store.Outcome{"in progress": inProgress, "succeeded": store.OutcomeSuccess} {
		t.Run(name, func(t *testing.T) {
			atNoon(t, func(t *testing.T) {
				h := retriedJob(t)
				page := pageOf(t, h.Store, asKim)
				values := form(t, page, "?job=j&do=run")
				query := "?job=j&do=run&rerun=" + values.Get("rerun")
				h.advance(time.Minute)
				h.retry(2, outcome)

				r, text := post(page, query, values)
				if r.StatusCode != http.StatusConflict {
					t.Fatalf("status = %d, want %d", r.StatusCode, http.StatusConflict)
				}
				wantText(t, pageText(text), "Nothing was changed: a retry of the slot is in progress or has just succeeded")

				if outcome == inProgress {
					wantText(t, pageText(get(t, page, query)), "A retry of the slot is in progress.")
				} else if r, text = post(page, query, form(t, page, query)); r.StatusCode != http.StatusSeeOther {
					t.Errorf("a form that was opened after the retry has status %d\n%s", r.StatusCode, pageText(text))
				}
			})
		})
	}
}
