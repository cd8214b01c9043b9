package cron

import (
	"runtime"
	"testing"
	"time"
)

// Schedules with the same days share a calendar, which is freed when the last of them is.
func TestCalendarsAreShared(t *testing.T) {
	a := MustParse("0 9 13 * 5L", time.UTC)
	b := MustParse("30 5 13 * 5L", time.UTC)
	if a.calendar != b.calendar {
		t.Error("two schedules of the same days do not share a table")
	}

	table := *a.calendar
	runtime.KeepAlive(b)
	a, b = nil, nil

	for end := time.Now().Add(10 * time.Second); ; time.Sleep(time.Millisecond) {
		runtime.GC()
		if _, kept := calendars.Load(table); !kept {
			return
		}
		if time.Now().After(end) {
			t.Fatal("the unused table was not freed")
		}
	}
}
