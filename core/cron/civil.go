package cron

// This file implements calendar arithmetic on integers. A day is numbered from 1970-01-01 in the
// proleptic Gregorian calendar. A civil second is a wall-clock reading without a time zone, counted
// from midnight of 1970-01-01.

const secondsPerDay = 24 * 60 * 60

// splitDay returns the day and the second of that day for a civil second, which may be negative.
func splitDay(civil int64) (day, second int) {
	n := uint64(civil + dayShift*secondsPerDay)
	return int(n/secondsPerDay) - dayShift, int(n % secondsPerDay)
}

// The calculations use years that start on 1 March, so that the leap day is the last day of a year.
// An era of 400 such years always has 146097 days. The formulas are by Howard Hinnant and by Neri
// and Schneider.
const (
	daysPerEra   = 146097
	eraOffset    = 719468 // days from 0000-03-01 to 1970-01-01
	yearsPerEra  = 400
	cycleSeconds = daysPerEra * secondsPerDay

	// Shifting by 100 eras makes every time after minUnix non-negative, which allows unsigned
	// division.
	yearShift = 100 * yearsPerEra
	dayShift  = 100*daysPerEra + eraOffset
)

// dateOf returns the year, month (1 to 12) and day of the month of a day.
func dateOf(day int) (year, month, dom int) {
	const daysPer4Years = 1461

	// Count in quarter days. A century then has daysPerEra of them, and a year daysPer4Years.
	quarters := 4*uint32(day+dayShift) + 3
	century := quarters / daysPerEra
	quarters = quarters%daysPerEra | 3
	dayOfYear := quarters % daysPer4Years / 4

	// From March on, the lengths of the months repeat after 5 months, which have 153 days.
	monthsSinceMarch := (5*dayOfYear + 2) / 153

	dom = int(dayOfYear-(153*monthsSinceMarch+2)/5) + 1
	year = int(100*century+quarters/daysPer4Years) - yearShift
	if monthsSinceMarch < 10 {
		return year, int(monthsSinceMarch) + 3, dom
	}
	return year + 1, int(monthsSinceMarch) - 9, dom
}

// monthStart returns the day on which a month starts.
func monthStart(year, month int) int {
	monthsSinceMarch := uint32(month + 9)
	if month <= 2 {
		year--
	} else {
		monthsSinceMarch -= 12
	}

	y := uint32(year + yearShift)
	return int(y*365+y/4-y/100+y/400+(153*monthsSinceMarch+2)/5) - dayShift
}

// weekdayOf returns the weekday of a day, with 0 for Sunday.
func weekdayOf(day int) int { return int(uint32(day+dayShift+3) % 7) } // an era begins on a Wednesday

func isLeap(year int) bool {
	return year%4 == 0 && (year%100 != 0 || year%400 == 0)
}

// daysInMonth returns the number of days in a month.
func daysInMonth(year, month int) int {
	if month == 2 {
		if isLeap(year) {
			return 29
		}
		return 28
	}

	// The odd months up to July have 31 days, and the even months from August.
	return 30 + (month+month>>3)&1
}
