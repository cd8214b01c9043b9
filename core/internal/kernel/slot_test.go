package kernel

import (
	"slices"
	"testing"
	"time"
)

// periodic has a slot at offset after each multiple of period.
type periodic struct{ period, offset time.Duration }

func (p periodic) Next(t time.Time) time.Time { return p.Prev(t).Add(p.period) }
func (p periodic) Prev(t time.Time) time.Time {
	return t.Add(-p.offset).Truncate(p.period).Add(p.offset)
}

var (
	tenSeconds = periodic{period: 10 * time.Second}
	fractional = periodic{period: 10 * time.Second, offset: 500 * time.Microsecond}
)

// scheduleFunc returns the function's result from both methods.
type scheduleFunc func(time.Time) time.Time

func (f scheduleFunc) Next(t time.Time) time.Time { return f(t) }
func (f scheduleFunc) Prev(t time.Time) time.Time { return f(t) }

func shiftedBy(d time.Duration) Schedule {
	return scheduleFunc(func(t time.Time) time.Time { return t.Add(d) })
}

func alwaysOn(year int, month time.Month, day int) Schedule {
	return scheduleFunc(func(time.Time) time.Time { return time.Date(year, month, day, 0, 0, 0, 0, time.UTC) })
}

// listed has the given slots, in increasing order.
type listed []int64

func (l listed) Next(t time.Time) time.Time {
	i, _ := slices.BinarySearch(l, t.UnixMilli()+1)
	if i == len(l) {
		return time.Time{}
	}
	return time.UnixMilli(l[i])
}

func (l listed) Prev(t time.Time) time.Time {
	i, _ := slices.BinarySearch(l, t.UnixMilli()+1)
	if i == 0 {
		return time.Time{}
	}
	return time.UnixMilli(l[i-1])
}

func TestNext(t *testing.T) {
	for _, tt := range []struct {
		name     string
		schedule Schedule
		want     int64
	}{
		{"whole milliseconds", tenSeconds, 1_010_000},
		{"a fraction is truncated, and does not repeat the slot", fractional, 1_010_000},
		{"no slots", listed{}, NoSlot},
		{"does not advance", shiftedBy(0), NoSlot},
		{"goes back", shiftedBy(-time.Hour), NoSlot},
		{"the last day", alwaysOn(2262, 4, 10), 9_223_200_000_000},
		{"the last slot", listed{LastSlot}, LastSlot},
		{"after the last day", alwaysOn(2262, 4, 11), NoSlot},
		{"the year 10000", alwaysOn(10_000, 1, 1), NoSlot},
		{"before the year 1", alwaysOn(-5, 1, 1), NoSlot},
	} {
		if got := Next(tt.schedule, 1_000_000); got != tt.want {
			t.Errorf("%s: Next = %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestPrev(t *testing.T) {
	for _, tt := range []struct {
		name     string
		schedule Schedule
		at, want int64
	}{
		{"at a slot", tenSeconds, 1_010_000, 1_010_000},
		{"just before a fractional slot", fractional, 1_009_999, 1_000_000},
		{"in the millisecond of a fractional slot", fractional, 1_010_000, 1_010_000},
		{"just after a fractional slot", fractional, 1_010_001, 1_010_000},
		{"no slots", listed{}, 1_010_000, NoSlot},
		{"returns the future", shiftedBy(time.Second), 1_010_000, NoSlot},
		{"before the year 1", alwaysOn(-5, 1, 1), 1_010_000, NoSlot},
	} {
		if got := Prev(tt.schedule, tt.at); got != tt.want {
			t.Errorf("%s: Prev = %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestDueAt(t *testing.T) {
	schedule := listed{100, 200, 300, 400}
	for _, tt := range []struct {
		name         string
		awaited, now int64
		want         Due
	}{
		{"punctual", 100, 100, Due{Slot: 100, Following: 200, FirstPassed: NoSlot, LastPassed: NoSlot}},
		{"just before the next slot", 100, 199, Due{Slot: 100, Following: 200, FirstPassed: NoSlot, LastPassed: NoSlot}},
		{"at the next slot", 100, 200, Due{Slot: 200, Following: 300, FirstPassed: 100, LastPassed: 100}},
		{"after all slots", 100, 900, Due{Slot: 400, Following: NoSlot, FirstPassed: 100, LastPassed: 300}},
		{"the last slot", 400, 900, Due{Slot: 400, Following: NoSlot, FirstPassed: NoSlot, LastPassed: NoSlot}},
	} {
		if got := DueAt(schedule, tt.awaited, tt.now); got != tt.want {
			t.Errorf("%s: DueAt = %+v, want %+v", tt.name, got, tt.want)
		}
		if got := NewestDue(schedule, tt.awaited, tt.now); got != tt.want.Slot {
			t.Errorf("%s: NewestDue = %d, want %d", tt.name, got, tt.want.Slot)
		}
	}
}

func TestEverySlotIsClaimedOrPassedOnce(t *testing.T) {
	random := newRandom(t)
	for range 200 {
		schedule := listed{1}
		for i := range 50 {
			schedule = append(schedule, schedule[i]+1+random.Int64N(100))
		}

		var seen listed
		for awaited := Next(schedule, 0); awaited != NoSlot; {
			now := awaited + random.Int64N(200)
			due := DueAt(schedule, awaited, now)
			if newest := Prev(schedule, now); due.Slot != newest {
				t.Fatalf("slot %d is claimed at %d, want the newest, %d", due.Slot, now, newest)
			}

			for _, slot := range schedule {
				if due.FirstPassed <= slot && slot <= due.LastPassed {
					seen = append(seen, slot)
				}
			}
			seen = append(seen, due.Slot)
			awaited = due.Following
		}

		if !slices.Equal(seen, schedule) {
			t.Fatalf("claimed or passed %v, want %v", seen, schedule)
		}
	}
}

func TestSlotsIncreaseWhateverTheScheduleReturns(t *testing.T) {
	random := newRandom(t)
	erratic := scheduleFunc(func(t time.Time) time.Time {
		return t.Add(drawDuration(random, 10*time.Millisecond) - 5*time.Millisecond)
	})

	const awaited = 1000
	for range 10_000 {
		now := awaited + random.Int64N(10)
		due := DueAt(erratic, awaited, now)
		if due.Slot < awaited || due.Slot > now {
			t.Fatalf("Slot = %d, want one in [%d, %d]", due.Slot, awaited, now)
		}
		if due.LastPassed < due.FirstPassed {
			t.Fatalf("LastPassed = %d, want at least FirstPassed, %d", due.LastPassed, due.FirstPassed)
		}
		if due.Following != NoSlot && due.Following <= due.Slot {
			t.Fatalf("Following = %d, want one after %d", due.Following, due.Slot)
		}
	}
}
