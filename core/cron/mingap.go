package cron

import (
	"math"
	"math/bits"
	"time"
)

// MinGap returns the shortest interval between two consecutive firings. It ignores clock changes,
// around which two firings may be closer. The result is exact over the whole 400-year calendar
// cycle: for "0 0 29 2 *" it is 1461 days. Parse computes the value, so the call is cheap.
func (s *Schedule) MinGap() time.Duration {
	if s.calendar == nil {
		return 0
	}
	return s.minGap
}

// nominalGap computes MinGap. Two consecutive firings are in the same minute, in the same hour, on
// the same day, or are the last firing of one day and the first firing of the next matching day. In
// each case, the shortest gap comes from the two closest values of the corresponding field.
func (s *Schedule) nominalGap() time.Duration {
	const none = math.MaxInt
	gap := none
	spanSeconds := span(s.seconds)
	spanMinutes := span(s.minutes)*60 + spanSeconds

	if n := minDistance(s.seconds); n > 0 {
		gap = n
	}
	if n := minDistance(s.minutes); n > 0 {
		gap = min(gap, n*60-spanSeconds)
	}
	if n := minDistance(uint64(s.hours)); n > 0 {
		gap = min(gap, n*3600-spanMinutes)
	}

	// Matching days are at least one day apart, so the gap between days can be the shortest only if
	// it would be so for consecutive days.
	spanDay := s.lastTime() - s.firstTime()
	if gap > secondsPerDay-spanDay {
		betweenDays := int64(s.minDayDistance())*secondsPerDay - int64(spanDay)
		if gap == none || betweenDays < int64(gap) {
			return time.Duration(betweenDays) * time.Second
		}
	}
	return time.Duration(gap) * time.Second
}

// minDistance returns the smallest distance between two members of a bit set, or 0 if the set has
// fewer than two.
func minDistance(set uint64) int {
	if set&(set>>1) != 0 {
		return 1
	}

	// rest is set without its lowest member, so the lowest members of the two are neighbours.
	gap := 0
	for rest := set & (set - 1); rest != 0; rest, set = rest&(rest-1), rest {
		if d := bits.TrailingZeros64(rest) - bits.TrailingZeros64(set); gap == 0 || d < gap {
			gap = d
		}
	}
	return gap
}

// span returns the distance between the lowest and the highest member of a bit set.
func span(set uint64) int { return bits.Len64(set) - 1 - bits.TrailingZeros64(set) }

// minDayDistance returns the smallest distance between two matching days in the 400-year calendar
// cycle.
//
// There are 14 kinds of year (leap or common, times the weekday of 1 January), and each kind is
// analysed once. Gaps that cross a year boundary depend on the order of the years. If every year
// has a firing, 28 consecutive years without a century year suffice, because they contain every
// possible pair of kinds. Otherwise the loop covers the whole cycle plus 40 years, to include the
// gap from one cycle into the next.
func (s *Schedule) minDayDistance() int {
	type kind struct {
		known       bool
		first, last int // 0-based days of the year; last < 0 if no day matches
	}
	var kinds [2][7]kind

	gap, prev := daysPerEra, -daysPerEra
	lastYear := 2001 + 28
	start := monthStart(2001, 1)
	for year := 2001; gap > 1 && year <= lastYear; year++ {
		leap := daysInMonth(year, 2) - 28
		firstWeekday := weekdayOf(start)
		k := &kinds[leap][firstWeekday]
		if !k.known {
			var inside int
			k.first, k.last, inside = s.daysInYear(leap, firstWeekday)
			k.known = true
			gap = min(gap, inside)
		}

		if k.last >= 0 {
			gap = min(gap, start+k.first-prev)
			prev = start + k.last
		} else {
			lastYear = 2001 + yearsPerEra + 40
		}

		start += 365 + leap
	}
	return gap
}

// daysInYear analyses a year of 365+leap days that starts on firstWeekday. It returns the first and
// last matching day (0-based, negative if no day matches) and the smallest distance between two
// matching days.
func (s *Schedule) daysInYear(leap, firstWeekday int) (first, last, gap int) {
	first = -1
	last = -1
	gap = daysPerEra

	start := 0
	for month := 1; month <= 12 && gap > 1; month++ {
		length := daysInMonth(2001-leap, month) // 2000 is a leap year, and 2001 is not
		days := uint64(s.days[length-28][(firstWeekday+start)%7])
		if days != 0 && s.months>>month&1 != 0 {
			if n := minDistance(days); n > 0 {
				gap = min(gap, n)
			}
			if head := start + bits.TrailingZeros64(days) - 1; first < 0 {
				first = head
			} else {
				gap = min(gap, head-last)
			}
			last = start + bits.Len64(days) - 2
		}
		start += length
	}
	return first, last, gap
}
