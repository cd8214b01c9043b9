package status

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

// jobDueAtNoon returns a store whose job j has not run its slot of 12:00, which can be caught up
// until 12:50.
func jobDueAtNoon(t *testing.T, schedule string) history {
	h := newHistory(t)
	since := time.Now().Add(-time.Hour).UnixMilli()
	h.clock.Set(store.Time(since))

	definition := &control.Definition{Schedule: schedule, Since: since, CatchUp: 50 * time.Minute, HistorySize: 100}
	record := control.Versioned[control.Job]{Value: control.Job{Definition: definition}}
	if _, err := h.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{record.Encode(control.JobKey("j"))}}); err != nil {
		t.Fatal(err)
	}
	h.advance(0)
	return h
}

func TestOwedSlotIsWaiting(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := jobDueAtNoon(t, hourly)
		page := pageOf(t, h.Store, asKim)
		text := pageText(get(t, page, ""))
		wantText(t, text, "1 failing", "j overdue 2000-01-05 12:00:00 UTC", "no instance has started it")
		wantNoText(t, text+pageText(get(t, page, "?job=j&do=run")), "missed", "replaces the slot")
		wantText(t, pageText(get(t, page, "?q=overdue")), "j "+hourly)
		wantText(t, get(t, page, "?format=json"), `"state": "waiting"`, `"overdue": true`, `"holes": []`)

		if _, err := (operator.Operator{Store: h.Store, Who: "kim"}).Pause(t.Context(), "j", 0); err != nil {
			t.Fatal(err)
		}
		h.advance(staleAfter)
		wantText(t, pageText(get(t, page, "")), "0 failing", "paused slot waiting")
		wantText(t, pageText(get(t, page, "?job=j")), "12:00:00 UTC is waiting for the pause to end")
		wantText(t, pageText(get(t, page, "?job=j&do=run")), "This run replaces the slot that is waiting for the pause to end: 2000-01-05 12:00:00 UTC")
	})
}

func TestHandedOverRunIsNamed(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := newHistory(t)
		h.run(run{job: "j", schedule: hourly, slot: time.Now().Truncate(time.Hour), on: "a", took: time.Second, outcome: store.OutcomeReleased})
		h.advance(0)

		page := pageOf(t, h.Store, asKim)
		wantText(t, pageText(get(t, page, "")), "Needs attention j handed over")
		wantText(t, get(t, page, "?format=json"), `"state": "waiting"`, `"cause": "missed"`)
	})
}

// Two jobs have been running since 10:00. Only "hung" counts as blocked, because "slow" once had a
// long run that succeeded. That run is older than the attempts that either page displays.
func TestBlockedJobIsListed(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := newHistory(t)
		noon := time.Now().Truncate(time.Hour)
		for job, longest := range map[string]time.Duration{"hung": time.Second, "slow": 90 * time.Minute} {
			r := run{job: job, schedule: "* * * * * UTC", on: "a", slot: noon.Add(-8 * time.Hour), took: longest, outcome: store.OutcomeSuccess}
			h.run(r)
			for i := range slotsPerPage {
				r.slot = noon.Add(-5*time.Hour + time.Duration(i)*time.Minute)
				r.took = time.Second
				h.run(r)
			}
			r.slot = noon.Add(-2 * time.Hour)
			r.took = 0
			r.lease = 3 * time.Hour
			h.run(r)
		}
		h.advance(0)

		page := pageOf(t, h.Store, asKim)
		wantText(t, pageText(get(t, page, "?job=hung")), "Needs attention", "later slots are skipped")
		wantText(t, get(t, page, "?format=json&job=slow"), `"look": ""`, `"cause": ""`)

		page = pageOf(t, h.Store, asKim)
		wantText(t, pageText(get(t, page, "")), "1 failing", "hung running blocked", "later slots are skipped")
		wantText(t, get(t, page, "?format=json&show=look"), `"state": "running"`, `"cause": "blocked"`)
	})
}

func TestOneOffSlotIsMissedBehindPauseOfAllJobs(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		noon := time.Now().Truncate(time.Hour)
		h := jobDueAtNoon(t, core.At(noon).String())
		h.editNamespace(func(n *control.Namespace) {
			n.StartPause(noon.Add(-time.Minute).UnixMilli(), store.Forever, "kim"+store.ForAll, "migration")
		})

		page := pageOf(t, h.Store, asKim)
		wantText(t, pageText(get(t, page, "?job=j")), "only delays a one-off job", "is waiting for the pause to end")

		h.advance(10 * time.Minute)
		wantText(t, pageText(get(t, page, "")), "1 failing", "No instance ran the job when it was due.")
		wantText(t, pageText(get(t, page, "?job=j")), "12:00:00 UTC missed")
	})
}

func TestSlotReplacedByManualRunIsNotMissed(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := jobDueAtNoon(t, hourly)
		state := store.JobState{Lease: time.Minute, Schedule: hourly, HistorySize: 100}
		if _, err := h.Claim(t.Context(), operator.ManualClaim(state, "j", time.Now().UnixMilli(), 0, "web-1")); err != nil {
			t.Fatal(err)
		}

		text := pageText(get(t, pageOf(t, h.Store, asKim), "?job=j"))
		wantText(t, text, "12:00:00 UTC skipped", "A manual run started while the slot could still run")
		wantNoText(t, text, "missed")
	})
}
