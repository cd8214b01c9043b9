package status

import (
	"context"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
)

func TestFailingListShowsFirstLineOfError(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		text := pageText(get(t, pageOf(t, typicalStore(t, time.Now()).Store, Options{}), "?show=look"))
		wantText(t, text, `render invoice 20419: template "de": no such customer group: wholesale`)
		wantNoText(t, text, "after 1204 of 3377 invoices")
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
		h, noon := newHistory(t), time.Now().Truncate(time.Hour)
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
