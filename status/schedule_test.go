package status

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
)

func TestJobsWithoutFurtherSlots(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h, now := failedJob(t), time.Now()
		for name, d := range map[string]control.Definition{
			"export":   {Schedule: core.Manual.String()},
			"reminder": {Schedule: core.At(now.Add(-2 * time.Hour)).String()},
			"trial":    {Schedule: hourly, End: now.Add(-time.Hour).UnixMilli()},
		} {
			d.Since = now.Add(-time.Hour).UnixMilli()
			record := control.Versioned[control.Job]{Value: control.Job{Definition: &d}}
			var req store.PutControlRequest
			req.Records = append(req.Records, record.Encode(control.JobKey(name)))
			if _, err := h.PutControl(t.Context(), req); err != nil {
				t.Fatal(err)
			}
		}
		page := pageOf(t, h.Store, asKim)
		wantText(t, pageText(get(t, page, "")), "2 failing", "export manual never ran", "Z missed", "trial "+hourly+" never ran", " none ")
		wantText(t, pageText(get(t, page, "?job=export")), "Run now", "No run is scheduled.")
		wantText(t, pageText(get(t, page, "?job=trial")), "until 2000-01-05 11:", "No run is scheduled.")
	})
}
