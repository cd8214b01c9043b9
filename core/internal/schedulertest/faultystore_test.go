package schedulertest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// TestStoresThatMisbehave checks that the scheduler neither hangs nor crashes, whatever a store
// does, and that it continues when the store recovers.
func TestStoresThatMisbehave(t *testing.T) {
	for name, f := range map[string]fault{"cut": cut, "mute": mute, "hung": hung, "stuck": stuck, "panicking": panicking} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, model.Options{})
				j := hourly(w.working(0))
				j.Timing.CatchUp = 10 * time.Minute
				at(11 * time.Minute) // midnight's slot is too old to catch up
				in := w.start(core.Options{}, j)

				at(time.Hour - time.Second)
				if err := in.Healthy(); err != nil {
					t.Errorf("Healthy returned %v before any store failure; want nil", err)
				}

				// The store fails until after the slot's MaxLate.
				in.link.set(f)
				at(time.Hour + 90*time.Second)
				if in.Healthy() == nil {
					t.Error("Healthy returned nil while the store was failing")
				}
				if n := len(eventsOf[core.StoreFailed](in)); n != 1 {
					t.Errorf("%d StoreFailed events, want 1", n)
				}
				s := eventsOf[core.Skipped](in)
				if len(s) != 1 || (s[0].Reason != core.SkipUnreachable && s[0].Reason != core.SkipUnknown) {
					t.Errorf("Skipped events = %+v, want one with SkipUnreachable or SkipUnknown", s)
				}

				// The store recovers, and the slot runs late.
				in.link.set(whole)
				at(time.Hour + 4*time.Minute)
				if err := in.Healthy(); err != nil {
					t.Errorf("Healthy returned %v after the store recovered; want nil", err)
				}
				if back := eventsOf[core.StoreBack](in); len(back) != 1 {
					t.Errorf("StoreBack events = %+v, want one", back)
				}
				// A mute store did grant the claim, so that lease had to expire first.
				if runs := w.ran(); len(runs) != 1 || runs[0].Slot != midnight.Add(time.Hour).UnixMilli() {
					t.Errorf("ran %+v, want only the slot of 01:00", runs)
				}

				// The instance stops while the store fails again.
				in.link.set(f)
				at(time.Hour + 5*time.Minute)
				in.stop()
				if err := <-in.err; err != nil {
					t.Errorf("Run returned %v, want nil", err)
				}
				if took := since(time.Now()) - time.Hour - 5*time.Minute; took > 15*time.Second {
					t.Errorf("the stop took %v, want at most 15s", took)
				}
			})
		})
	}
}

// TestStopWithoutAStore stops an instance whose handler has returned but whose outcome cannot be
// recorded.
func TestStopWithoutAStore(t *testing.T) {
	for name, f := range map[string]fault{"cut": cut, "hung": hung, "stuck": stuck} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, model.Options{})
				in := w.start(core.Options{}, hourly(w.working(time.Hour)))

				at(time.Hour + time.Minute)
				in.link.set(f)
				in.stop()
				if err := <-in.err; err != nil {
					t.Errorf("Run returned %v, want nil", err)
				}
				if took := since(time.Now()) - time.Hour - time.Minute; took < 30*time.Second || took > 45*time.Second {
					t.Errorf("the stop took %v, want about the stop timeout", took)
				}
				if n := len(eventsOf[core.Unrecorded](in)); n != 1 {
					t.Errorf("%d Unrecorded events, want 1", n)
				}
			})
		})
	}
}
