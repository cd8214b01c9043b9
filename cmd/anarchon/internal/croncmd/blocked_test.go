package croncmd

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/jobs/supervision"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// Three hosts run a job every minute for about 20 minutes. The runs of 00:02 and 00:12 block three
// slots each, and only the first of the three is logged.
func TestEachBlockingRunCausesOneWarningInTheFleet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var text strings.Builder
		log := slog.New(slog.NewTextHandler(&text, nil))
		st := model.New(model.Options{})
		supervised := context.WithValue(t.Context(), supervision.Key{}, supervision.Mode{})
		ctx, cancel := context.WithTimeout(supervised, 19*time.Minute+50*time.Second)
		defer cancel()
		time.Sleep(10 * time.Second) // the first slot is 00:01

		var hosts sync.WaitGroup
		for range 3 {
			s, err := core.New(st, core.Options{Logger: slog.New(slog.DiscardHandler), OnEvent: warnOfBlockedSlots(log)})
			if err != nil {
				t.Fatal(err)
			}
			err = s.Add(core.Job{Name: "job", Schedule: core.Every(time.Minute), Handler: func(_ context.Context, run core.Run) error {
				if run.ScheduledAt.Minute()%10 == 2 {
					time.Sleep(3*time.Minute + 30*time.Second)
				}
				return nil
			}})
			if err != nil {
				t.Fatal(err)
			}
			hosts.Go(func() { s.Run(ctx) })
		}
		hosts.Wait()

		for _, want := range []string{"slot=2000-01-01T00:03:00Z run=2000-01-01T00:02:00Z", "slot=2000-01-01T00:13:00Z run=2000-01-01T00:12:00Z"} {
			if got := text.String(); !strings.Contains(got, want) || strings.Count(got, "level=WARN") != 2 {
				t.Errorf("want %q among two warnings:\n%s", want, got)
			}
		}
	})
}

// A claim whose response was lost also blocks the job in this host's name, although no command runs.
func TestEndedRunCausesNoWarning(t *testing.T) {
	run := core.Run{Job: "job", Slot: 1000, Token: 2, Instance: "host"}
	older := core.Run{Job: "job", Slot: 1000, Token: 1, Instance: "host"}

	for _, c := range []struct {
		name string
		end  core.Event
		want bool
	}{
		{"succeeded", core.Succeeded{Run: run}, false},
		{"failed", core.Failed{Run: run}, false},
		{"interrupted", core.Interrupted{Run: run}, false},
		{"lost", core.Lost{Run: run}, false},
		{"unrecorded", core.Unrecorded{Run: run}, false},
		{"only an older attempt was lost", core.Lost{Run: older}, true},
	} {
		var text strings.Builder
		notify := warnOfBlockedSlots(slog.New(slog.NewTextHandler(&text, nil)))
		notify(core.Started{Run: run})
		notify(c.end)
		notify(core.Skipped{Job: "job", Slot: 3000, Reason: core.SkipOverlap, Holder: "host"})

		if warned := text.Len() > 0; warned != c.want {
			t.Errorf("%s: warned = %v, want %v\n%s", c.name, warned, c.want, &text)
		}
	}
}
