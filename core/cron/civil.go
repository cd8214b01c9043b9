package cron

// Calendar arithmetic on plain integers. A day is counted from 1970-01-01 in the proleptic Gregorian calendar, a civil second
// is what a clock on the wall shows, counted from midnight of that day: it knows no zone.

const secondsPerDay = 24 * 60 * 60

// splitDay gives the day and the second of the day of a civil second, also before 1970.
func splitDay(civil int64) (day, second int) {
	n := uint64(civil + dayShift*secondsPerDay)
	return int(n/secondsPerDay) - dayShift, int(n % secondsPerDay)
}

// The calendar is computed in years that begin on 1 March, so that the leap day is a year's last; 400 of them (an era) are
// always 146097 days. The formulas are Howard Hinnant's, and Neri and Schneider's.
const (
	daysPerEra   = 146097
	eraOffset    = 719468 // days from 0000-03-01 to 1970-01-01
	yearsPerEra  = 400
	cycleSeconds = daysPerEra * secondsPerDay

	// Counted from so far back nothing after minUnix is negative, and divisions need no sign.
	yearShift = 100 * yearsPerEra
	dayShift  = 100*daysPerEra + eraOffset
)

// dateOf gives year, month (1 to 12) and day of the month of a day.
func dateOf(day int) (year, month, dom int) {
	quarters := 4*uint32(day+dayShift) + 3
	century := quarters / daysPerEra
	quarters = quarters%daysPerEra | 3
	doy := quarters % 1461 / 4
	mp := (5*doy + 2) / 153
	dom = int(doy-(153*mp+2)/5) + 1
	year = int(100*century+quarters/1461) - yearShift
	if mp < 10 {
		return year, int(mp) + 3, dom
	}
	return year + 1, int(mp) - 9, dom
}

// firstOf gives the day on which a month begins.
func firstOf(year, month int) int {
	m := uint32(month + 9)
	if month <= 2 {
		year--
	} else {
		m -= 12
	}
	y := uint32(year + yearShift)
	return int(y*365+y/4-y/100+y/400+(153*m+2)/5) - dayShift
}

// weekdayOf gives the weekday of a day, 0 = Sunday.
func weekdayOf(day int) int { return int(uint32(day+dayShift+3) % 7) } // an era begins on a Wednesday

func isLeap(year int) bool {
	return year%4 == 0 && (year%100 != 0 || year%400 == 0)
}

// lengthOf gives the number of days of a month.
func lengthOf(year, month int) int {
	if month == 2 {
		if isLeap(year) {
			return 29
		}
		return 28
	}
	return 30 + (month+month>>3)&1
}
