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
type dayTable [4][7]uint32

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
		if found, there := calendars.Load(c); there {
			if in := found.(weak.Pointer[calendar]).Value(); in != nil {
				return in
			}
			calendars.CompareAndDelete(c, found) // the calendar was just garbage collected
		}

		own := new(c)
		p := weak.Make(own)
		if _, there := calendars.LoadOrStore(c, p); !there {
			runtime.AddCleanup(own, func(p weak.Pointer[calendar]) { calendars.CompareAndDelete(c, p) }, p)
			return own
		}
	}
}

// validDays returns a mask with bits 1 to length set.
func validDays(length int) uint32 { return uint32(uint64(1)<<(length+1) - 2) }

// dayRule is the combined content of the day-of-month and day-of-week fields.
type dayRule struct {
	anyDom, anyDow bool // a plain * or ?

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
		for w := range 7 {
			var days uint32
			if !r.anyDom {
				days |= r.byDate(length, w)
			}
			if !r.anyDow {
				days |= r.byWeekday(length, w)
			}
			if r.anyDom && r.anyDow {
				days = validDays(length)
			}
			t[length-28][w] = days & validDays(length)
		}
	}
	return t
}

// byDate returns the days that the day-of-month field selects. w is the weekday of the 1st.
func (r *dayRule) byDate(length, w int) uint32 {
	days := r.dom
	if r.last|r.near != 0 {
		for n := range 32 {
			if r.last>>n&1 != 0 && n < length {
				days |= 1 << (length - n)
			}
			if r.near>>n&1 != 0 && n <= length {
				days |= 1 << nearestWorkday(n, length, w)
			}
		}
	}

	if r.lastWorkday {
		days |= 1 << nearestWorkday(length, length, w)
	}
	return days
}

// nearestWorkday returns the Monday to Friday that is nearest to day within the same month.
func nearestWorkday(day, length, w int) int {
	switch (w + day - 1) % 7 {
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

// byWeekday returns the days that the day-of-week field selects. w is the weekday of the 1st.
func (r *dayRule) byWeekday(length, w int) uint32 {
	const weekly = 1 | 1<<7 | 1<<14 | 1<<21 | 1<<28
	days := uint32(uint64(rotate(r.dow, w)) * weekly << 1)
	for k, set := range r.nthDow {
		days |= uint32(uint64(rotate(set, w)) << (1 + 7*k))
	}

	// The last seven days begin on the weekday that would follow the month.
	days |= rotate(r.lastDow, (w+length)%7) << (length - 6)
	return days
}

// rotate converts a set of weekdays to a set of offsets into a week that starts on weekday w.
func rotate(set uint32, w int) uint32 { return (set>>w | set<<(7-w)) & 0x7f }

// fires reports whether the table selects a day in at least one of the months.
func (t *dayTable) fires(months uint16) bool {
	for month := 1; month <= 12; month++ {
		if months>>month&1 == 0 {
			continue
		}
		for _, year := range [2]int{2000, 2001} { // a leap year and a common year
			for w := range 7 {
				if t[daysInMonth(year, month)-28][w] != 0 {
					return true
				}
			}
		}
	}
	return false
}
