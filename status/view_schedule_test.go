package status

import (
	"context"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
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

		// The two failing jobs are j, from failedJob, and the missed reminder, whose schedule ends with "Z".
		page := pageOf(t, h.Store, asKim)
		wantText(t, pageText(get(t, page, "")), "2 failing", "export manual never ran", "Z missed", "trial "+hourly+" never ran", " none ")
		wantText(t, pageText(get(t, page, "?job=export")), "Run now", "No run is scheduled.")
		wantText(t, pageText(get(t, page, "?job=trial")), "until 2000-01-05 11:", "No run is scheduled.")
	})
}

func TestEndOfAJobWithoutDefinition(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		s, err := core.New(failedJob(t).Store, core.Options{})
		if err != nil {
			t.Fatal(err)
		}
		job := core.Job{Name: "trial", Schedule: core.Every(time.Hour), End: time.Now(), Handler: func(context.Context, core.Run) error { return nil }}
		if err := s.Add(job); err != nil {
			t.Fatal(err)
		}

		wantText(t, pageText(get(t, New(s, asKim), "?job=trial")), "until 2000-01-05 12:", "No run is scheduled.")
	})
}
