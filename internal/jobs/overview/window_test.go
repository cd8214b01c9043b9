package overview

import (
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// Each job was registered at 02:00 and has never run. The time is 02:30.
func TestFiniteSchedules(t *testing.T) {
	on := func(clock string) int64 { return at(t, "1 "+clock) }
	hourly := core.Every(time.Hour).String()
	oneOff := func(clock string) string { return core.At(store.Time(on(clock))).String() }

	for name, c := range map[string]struct {
		definition control.Definition
		next       []int64
		missed     int64
	}{
		"manual":             {control.Definition{Schedule: core.Manual.String()}, nil, 0},
		"future one-off":     {control.Definition{Schedule: oneOff("03:00")}, []int64{on("03:00")}, 0},
		"one-off added late": {control.Definition{Schedule: oneOff("01:00")}, nil, on("01:00")},
		"window":             {control.Definition{Schedule: hourly, Start: on("05:00"), End: on("06:00")}, []int64{on("05:00"), on("06:00")}, 0},
		"ended":              {control.Definition{Schedule: hourly, End: on("02:10")}, nil, 0},
	} {
		c.definition.Since = on("02:00")
		j := Job{Now: on("02:30"), Record: control.Job{Definition: &c.definition}}
		s := Schedule(j.ScheduleText())

		j.Plan(s)
		if !slices.Equal(j.Next, c.next) || j.NoMoreSlots != (c.next == nil) {
			t.Errorf("%s: Next = %v, NoMoreSlots = %v; want %v", name, j.Next, j.NoMoreSlots, c.next)
		}

		j.Summarize(s, nil, 0, true)
		if j.Missed != c.missed {
			t.Errorf("%s: Missed = %d, want %d", name, j.Missed, c.missed)
		}
		missedOne := len(j.Holes) == 1 && j.Holes[0].Why == HoleMissed
		if want := c.missed != 0; missedOne != want {
			t.Errorf("%s: holes = %+v, want one missed hole: %t", name, j.Holes, want)
		}
	}
}
