package cron

import (
	"runtime"
	"sync"
	"time"
	"weak"
)

// A dayTable holds the days of the month on which a schedule fires, as bits 1 to 31. The days that
// the two day fields select, even with L, W and #, depend only on the month's length (28 to 31
// days) and on its first weekday, so 28 masks cover every month.
type dayTable [4][7]uint32 // indexed by the length minus 28, and by the weekday of the 1st

// A calendar holds the parts of a schedule that many schedules have in common, so that they can
// share one copy.
type calendar struct {
	days    dayTable
	loc     *time.Location
	zone    *zone
	seconds uint64 // bits 0 to 59
	minGap  time.Duration
	warning string // see Schedule.Warnings; empty for most schedules
}

// calendars interns the calendars that are in use. Most programs need only a few.
var calendars sync.Map // calendar -> weak.Pointer[calendar]

// intern returns the shared calendar that equals c, creating it if necessary.
func (c calendar) intern() *calendar {
	for {
		if found, ok := calendars.Load(c); ok {
			if shared := found.(weak.Pointer[calendar]).Value(); shared != nil {
				return shared
			}
			calendars.CompareAndDelete(c, found) // the calendar was just garbage collected
		}

		created := new(c)
		p := weak.Make(created)
		if _, ok := calendars.LoadOrStore(c, p); !ok {
			runtime.AddCleanup(created, func(p weak.Pointer[calendar]) { calendars.CompareAndDelete(c, p) }, p)
			return created
		}
	}
}

// validDays returns a mask with bits 1 to length set.
func validDays(length int) uint32 { return uint32(uint64(1)<<(length+1) - 2) }

// dayRule is the combined content of the day-of-month and day-of-week fields.
type dayRule struct {
	anyDom, anyDow bool // see isUnrestricted

	dom         uint32 // days, bits 1 to 31
	last        uint32 // bit n: L-n, the n-th day before the last; bit 0: L
	near        uint32 // bit n: nW
	lastWorkday bool   // LW

	dow     uint32    // weekdays, bits 0 to 6
	lastDow uint32    // bit n: nL
	nthDow  [5]uint32 // nthDow[k] bit n: n#k+1
}

// table computes the dayTable. As in POSIX and Vixie cron, if both day fields are restricted, a day
// needs to match only one of them.
func (r *dayRule) table() (t dayTable) {
	for length := 28; length <= 31; length++ {
		for firstWeekday := range 7 {
			var days uint32
			if !r.anyDom {
				days |= r.byDate(length, firstWeekday)
			}
			if !r.anyDow {
				days |= r.byWeekday(length, firstWeekday)
			}
			if r.anyDom && r.anyDow {
				days = validDays(length)
			}
			t[length-28][firstWeekday] = days & validDays(length)
		}
	}
	return t
}

// byDate returns the days that the day-of-month field selects.
func (r *dayRule) byDate(length, firstWeekday int) uint32 {
	days := r.dom
	if r.last|r.near != 0 {
		for n := range 32 {
			if r.last>>n&1 != 0 && n < length {
				days |= 1 << (length - n)
			}
			if r.near>>n&1 != 0 && n <= length {
				days |= 1 << nearestWorkday(n, length, firstWeekday)
			}
		}
	}

	if r.lastWorkday {
		days |= 1 << nearestWorkday(length, length, firstWeekday)
	}
	return days
}

// nearestWorkday returns the Monday to Friday that is nearest to day within the same month.
func nearestWorkday(day, length, firstWeekday int) int {
	switch (firstWeekday + day - 1) % 7 {
	case 6: // Saturday
		if day == 1 {
			return 3
		}
		return day - 1
	case 0: // Sunday
		if day == length {
			return day - 2
		}
		return day + 1
	}
	return day
}

// byWeekday returns the days that the day-of-week field selects.
func (r *dayRule) byWeekday(length, firstWeekday int) uint32 {
	// Multiplying by weekly repeats the first week's days in all five weeks. Day 1 is bit 1.
	const weekly = 1 | 1<<7 | 1<<14 | 1<<21 | 1<<28
	days := uint32(uint64(rotate(r.dow, firstWeekday)) * weekly << 1)
	for k, set := range r.nthDow {
		days |= uint32(uint64(rotate(set, firstWeekday)) << (1 + 7*k))
	}

	// The last seven days begin on the weekday that would follow the month.
	days |= rotate(r.lastDow, (firstWeekday+length)%7) << (length - 6)
	return days
}

// rotate converts a set of weekdays to a set of offsets into a week that starts on firstWeekday.
func rotate(set uint32, firstWeekday int) uint32 {
	return (set>>firstWeekday | set<<(7-firstWeekday)) & 0x7f
}

// fires reports whether the table selects a day in at least one of the months.
func (t *dayTable) fires(months uint16) bool {
	for month := 1; month <= 12; month++ {
		if months>>month&1 == 0 {
			continue
		}
		for _, year := range [2]int{2000, 2001} { // a leap year and a common year
			for firstWeekday := range 7 {
				if t[daysInMonth(year, month)-28][firstWeekday] != 0 {
					return true
				}
			}
		}
	}
	return false
}
