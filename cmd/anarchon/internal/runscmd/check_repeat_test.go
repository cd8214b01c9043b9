package runscmd

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// The job's only run is on March 1 at 03:00.
func TestCheckPrintsCommandOnlyWhereItHelps(t *testing.T) {
	const daily = "0 3 * * * UTC"
	for name, c := range map[string]struct {
		kind         store.Kind
		unregistered bool
		retryFor     time.Duration
		took         time.Duration // 0 for a run that never ends
		now          string
		detail, slot string // slot is empty if no command is wanted
	}{
		"failed":               {kind: store.KindLease, took: time.Second, now: "1 04:00", detail: "no space", slot: "2027-03-01T03:00:00Z"},
		"missed":               {kind: store.KindLease, took: time.Second, now: "2 04:00", detail: "run the slot", slot: "2027-03-02T03:00:00Z"},
		"missed several":       {kind: store.KindLease, took: time.Second, now: "4 04:00", detail: "up to 2027-03-04T03:00:00Z", slot: "2027-03-02T03:00:00Z"},
		"retry is waiting":     {kind: store.KindLease, retryFor: 8 * time.Hour, took: time.Second, now: "1 03:01", detail: "no space"},
		"takeover is possible": {kind: store.KindLease, now: "1 08:00", detail: "counts as crashed"},
		"unregistered":         {kind: store.KindLease, unregistered: true, took: time.Second, now: "2 04:00", detail: "new slot"},
		"claim-only":           {kind: store.KindClaimOnly, unregistered: true, took: time.Second, now: "1 03:01", detail: "no space"},
	} {
		t.Run(name, func(t *testing.T) {
			h := cmdtest.NewHistory(t, c.kind)
			h.Run("mail", daily, "1 03:00", c.took, store.OutcomeFailed)
			if !c.unregistered {
				var record control.Versioned[control.Job]
				record.Value.Definition = &control.Definition{Schedule: daily, Since: cmdtest.At(t, "1 02:00"), RetryFor: c.retryFor}
				if _, err := h.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{record.Encode(control.JobKey("mail"))}}); err != nil {
					t.Fatal(err)
				}
			}
			h.Clock.Set(store.Time(cmdtest.At(t, c.now)))
			report, err := overview.Check(t.Context(), h, overview.CheckOptions{})
			if err != nil {
				t.Fatal(err)
			}

			var out, errs, asJSON bytes.Buffer
			runsOptions{loc: time.UTC, namespace: "ops"}.printCheck(&out, &errs, report)
			runsOptions{json: true, namespace: "ops"}.printCheck(&asJSON, &asJSON, report)
			if !strings.Contains(out.String(), c.detail) || strings.Count(out.String(), "\n") != 1 {
				t.Errorf("output %q, want one line with %q", &out, c.detail)
			}

			if c.slot == "" {
				if all := out.String() + errs.String() + asJSON.String(); strings.Contains(all, "anarchon trigger") {
					t.Errorf("the output advises a trigger:\n%s", all)
				}
				return
			}
			command := "anarchon trigger -namespace ops -slot " + c.slot + " mail"
			if !strings.Contains(errs.String(), "\n  "+command+"\n") {
				t.Errorf("standard error is %q, want the line %q", &errs, command)
			}
			const closeCommand = "anarchon close -namespace ops mail"
			if !strings.HasSuffix(errs.String(), "\n  "+closeCommand+"\n") {
				t.Errorf("standard error is %q, want the line %q", &errs, closeCommand)
			}
			if !strings.Contains(asJSON.String(), `"closeCommand":"`+closeCommand+`"`) {
				t.Errorf("JSON is %s, want the command %q", &asJSON, closeCommand)
			}
			if !strings.Contains(asJSON.String(), `"command":"`+command+`"`) {
				t.Errorf("JSON is %s, want the command %q", &asJSON, command)
			}
		})
	}
}
