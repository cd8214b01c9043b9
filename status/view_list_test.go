package status

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

func TestListShowsCauseOfLongError(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := newHistory(t)
		now := time.Now()
		h.run(run{job: "report", schedule: "0 11 * * * UTC", slot: now.Add(-time.Hour).Truncate(time.Hour),
			on: "a", took: time.Second, outcome: store.OutcomeFailed,
			text: "exit status 1; stderr: DeprecationWarning\n" + strings.Repeat("  File report.py\n", 40) + "KeyError: amount"})
		h.clock.Set(now)

		page := pageOf(t, h.Store, Options{Visitor: onlooker})
		list := pageText(get(t, page, "?"))
		if causes, frames := strings.Count(list, "KeyError: amount"), strings.Count(list, "File report.py"); causes != 2 || frames >= 40 {
			t.Errorf("want the shortened error with its cause in the panel and in the row: %s", list)
		}
		if job := pageText(get(t, page, "?job=report")); strings.Count(job, "File report.py") < 40 {
			t.Errorf("want the whole error on the job's page: %s", job)
		}
	})
}

// billingStore is a store that reports the namespace "billing".
type billingStore struct{ *coretest.Store }

func (s billingStore) Describe(ctx context.Context) (store.Description, error) {
	d, err := s.Store.Describe(ctx)
	d.Settings = append(d.Settings, store.Setting{Name: "namespace", Value: "billing"})
	return d, err
}

func TestTitleStartsWithNamespace(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		page := pageOf(t, billingStore{h.Store}, asKim)
		wantText(t, get(t, page, ""), "<title>billing · Jobs</title>")
		wantText(t, get(t, page, "?job=j"), "<title>billing · j · Jobs</title>")
		wantText(t, get(t, page, "?job=j&do=pause"), "<title>billing · ")
		wantText(t, get(t, pageOf(t, h.Store, asKim), ""), "<title>Jobs</title>")
	})
}

func TestTitleNamesNamespaceOnce(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		options := Options{Title: "SQLite, namespace billing"}
		wantText(t, get(t, pageOf(t, billingStore{h.Store}, options), ""), "<title>billing · SQLite</title>")
		wantText(t, get(t, pageOf(t, h.Store, options), ""), "<title>SQLite, namespace billing</title>")
	})
}

func TestDamagedNamespaceRecordHidesNoJob(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		h.register(time.Now(), "new")
		if _, err := h.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{{Key: control.NamespaceKey, Value: "[]"}}}); err != nil {
			t.Fatal(err)
		}

		const warning = `Warning: the control record "namespace" is damaged`
		page := pageOf(t, h.Store, asKim)
		wantText(t, pageText(get(t, page, "")), warning, "Connected", "2 jobs", "disk full")
		wantText(t, pageText(get(t, page, "?job=new")), warning, hourly)
		wantText(t, get(t, page, "?format=json"), "is damaged")
		wantText(t, pageText(get(t, pageOf(t, &keyedRecords{Store: h.Store}, asKim), "")), warning, "Connected", "disk full")
	})
}

// An old instance ran the job once more after the new version had registered another schedule.
func TestTwoSchedulesAreNotMissedSlots(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := newHistory(t)
		noon := time.Now().Truncate(time.Hour)
		h.register(noon.Add(time.Minute), "j")
		h.run(run{job: "j", schedule: "every 10m", slot: noon.Add(10 * time.Minute), on: "old", took: time.Second, outcome: store.OutcomeSuccess})
		h.advance(0)

		page := pageOf(t, h.Store, asKim)
		wantText(t, pageText(get(t, page, "")), "0 failing")
		text := pageText(get(t, page, "?job=j"))
		wantText(t, text, "two schedules", "unknown 3 slots")
		wantNoText(t, text, "missed")
	})
}
