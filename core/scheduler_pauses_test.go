package core_test

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// These tests check what several pauses do to one slot. The slot is at 01:00.

func TestPauseByNameSkipsAOneOffJobOnlyIfItCoversTheSlot(t *testing.T) {
	const ran = "1h0m0s/1 success"
	for name, tt := range map[string]struct {
		before, after []string // the steps before and after the slot
		history       string
	}{
		"all, slot, name":       {[]string{"all"}, []string{"name"}, ran},
		"all, slot, name twice": {[]string{"all"}, []string{"name", "name"}, ran},
		"overwritten later":     {[]string{"all"}, []string{"name", "short", "name"}, ran},
		"short name, all, slot": {[]string{"short", "all"}, []string{"all", "name"}, ran},
		"all, name, slot":       {[]string{"all", "name"}, nil, ""},
		"name, all, slot":       {[]string{"name", "all"}, nil, ""},
		"name, slot, all":       {[]string{"name"}, []string{"all"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			inControlWorld(t, func(t *testing.T, w *world) {
				in := w.start(core.Options{}, w.oneOff(1))
				perform := func(steps []string) {
					for _, step := range steps {
						switch step {
						case "all":
							w.pauseAll(0)
						case "name":
							ok(t, in.Pause(t.Context(), "job", 0, kim))
						case "short":
							ok(t, in.Pause(t.Context(), "job", time.Second, kim))
						}
						time.Sleep(time.Minute)
					}
				}
				at(50 * time.Minute)
				perform(tt.before)
				at(time.Hour + 20*time.Second)
				perform(tt.after)
				w.resumeAll()
				time.Sleep(time.Minute)
				w.wantHistory("job", "")
				ok(t, in.Resume(t.Context(), "job", kim))
				time.Sleep(30 * time.Second)
				w.wantHistory("job", tt.history)
				w.wantMissed(in)
			})
		})
	}
}

func TestManyPausesAfterTheSlotKeepJobsThatWaitForCapacity(t *testing.T) {
	inControlWorld(t, func(t *testing.T, w *world) {
		job := w.daily(1)
		job.Handler, job.Timing.CatchUp = w.working(time.Minute), 8*time.Hour
		in := w.start(core.Options{MaxRuns: 1}, copiesOf(job, 5)...)
		cycle := func() {
			w.pauseAll(0)
			time.Sleep(1500 * time.Millisecond)
			w.resumeAll()
			time.Sleep(500 * time.Millisecond)
		}
		at(time.Hour - time.Minute)
		cycle()
		at(time.Hour + 2*time.Second)
		for range 50 {
			cycle()
		}
		at(time.Hour + 10*time.Minute)
		w.wantEachRanOnce(time.Hour, len(in.Jobs()))
	})
}
