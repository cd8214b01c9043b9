package cron

import (
	"math/bits"
	"time"
)

// The searches in this file use civil seconds, which are wall-clock readings (see civil.go), and
// segments, which are periods with a constant UTC offset (see zone.go). The package documentation
// defines fixed and interval jobs. Each field is a bit set, so TrailingZeros finds its first value
// and Len its last.

const (
	// searchSpan limits every search. The rarest possible firing is 29 February on a given weekday,
	// as in "0 0 * 2 MON#5", which recurs after 12, 28 or 40 years.
	searchSpan = int64(40*366) * secondsPerDay

	// Times outside this range are neither accepted nor returned, so that no arithmetic in this
	// package can overflow.
	maxUnix = int64(1) << 40 // about the year 36 800
	minUnix = -maxUnix       // about the year -32 800
)

// Next returns the first firing strictly after the given time. The result is a whole second in the
// schedule's location. Next does not allocate.
//
// Next returns the zero time if after is more than about 30,000 years from now, or if there is no
// firing in the following 40 years. The latter happens only if the zone's clock changes skip every
// firing, which Parse rules out for the years from 2025.
func (s *Schedule) Next(after time.Time) time.Time {
	unix := after.Unix()
	if s.calendar == nil || unix >= maxUnix || unix <= minUnix {
		return time.Time{}
	}
	if next, ok := s.next(unix + 1); ok && next < maxUnix {
		return time.Unix(next, 0).In(s.loc)
	}
	return time.Time{}
}

// Prev returns the latest firing at or before the given time, in the schedule's location. That is
// the newest slot that is due at that time, so Prev(Next(t)) equals Next(t). Prev returns the zero
// time under the same conditions as [Schedule.Next], searching backwards. It does not allocate.
func (s *Schedule) Prev(at time.Time) time.Time {
	unix := at.Unix()
	if s.calendar == nil || unix >= maxUnix || unix <= minUnix {
		return time.Time{}
	}
	if prev, ok := s.prev(unix); ok && prev > minUnix {
		return time.Unix(prev, 0).In(s.loc)
	}
	return time.Time{}
}

// next returns the first firing at or after unix.
//
// For a fixed job, the search is in civil time: next finds the first civil second that can map to
// an instant >= unix, then the next matching civil second, and maps that back to an instant. For an
// interval job, the search is in real time, one zone segment at a time.
func (s *Schedule) next(unix int64) (int64, bool) {
	seg := s.zone.at(unix)
	if s.fixed {
		from := max(unix+seg.offset, seg.from)
		if unix == seg.start {
			from = seg.from // every civil second in the preceding gap maps to this instant
		}
		civil, ok := s.nextCivil(from, from+searchSpan)
		if !ok {
			return 0, false
		}
		return s.zone.instant(civil, seg), true
	}

	for limit := unix + searchSpan; ; seg = s.zone.at(unix) {
		if civil, ok := s.nextCivil(unix+seg.offset, min(seg.end-1, limit)+seg.offset); ok {
			return civil - seg.offset, true
		}
		if seg.end > limit {
			return 0, false
		}
		unix = seg.end
	}
}

// prev returns the last firing at or before unix. It mirrors next.
func (s *Schedule) prev(unix int64) (int64, bool) {
	seg := s.zone.at(unix)
	if s.fixed {
		from := max(unix+seg.offset, seg.from-1)
		civil, ok := s.prevCivil(from, from-searchSpan)
		if !ok {
			return 0, false
		}
		return s.zone.instant(civil, seg), true
	}

	for limit := unix - searchSpan; ; seg = s.zone.at(unix) {
		if civil, ok := s.prevCivil(unix+seg.offset, max(seg.start, limit)+seg.offset); ok {
			return civil - seg.offset, true
		}
		if seg.start <= limit {
			return 0, false
		}
		unix = seg.start - 1
	}
}

// nextCivil returns the first matching civil second in [from, limit].
func (s *Schedule) nextCivil(from, limit int64) (int64, bool) {
	day, second := splitDay(from)
	if s.daily {
		t, today := s.timeFrom(second)
		if !today {
			t = secondsPerDay + s.firstTime()
		}
		civil := from + int64(t-second)
		return civil, civil <= limit
	}

	year, month, dom := dateOf(day)
	firstOfMonth := day - dom + 1
	if s.daysOf(year, month, firstOfMonth)>>dom&1 != 0 {
		if t, ok := s.timeFrom(second); ok {
			civil := int64(day)*secondsPerDay + int64(t)
			return civil, civil <= limit
		}
	}

	lastDay, _ := splitDay(limit)
	for fromDom := dom + 1; ; fromDom = 1 {
		// fromDom may be past the end of the month, which is harmless because the mask has no bits
		// there.
		if rest := s.daysOf(year, month, firstOfMonth) >> fromDom; rest != 0 {
			day = firstOfMonth + fromDom - 1 + bits.TrailingZeros32(rest)
			civil := int64(day)*secondsPerDay + int64(s.firstTime())
			return civil, civil <= limit
		}

		if ahead := s.months >> (month + 1); ahead != 0 {
			month += 1 + bits.TrailingZeros16(ahead)
		} else {
			year, month = year+1, bits.TrailingZeros16(s.months)
		}
		firstOfMonth = monthStart(year, month)
		if firstOfMonth > lastDay {
			return 0, false
		}
	}
}

// prevCivil returns the last matching civil second in [limit, from].
func (s *Schedule) prevCivil(from, limit int64) (int64, bool) {
	day, second := splitDay(from)
	year, month, dom := dateOf(day)
	firstOfMonth := day - dom + 1
	if s.daysOf(year, month, firstOfMonth)>>dom&1 != 0 {
		if t, ok := s.timeUpTo(second); ok {
			civil := int64(day)*secondsPerDay + int64(t)
			return civil, civil >= limit
		}
	}

	firstDay, _ := splitDay(limit)
	for earlierDays := uint32(1)<<dom - 1; ; earlierDays = ^uint32(0) {
		if rest := s.daysOf(year, month, firstOfMonth) & earlierDays; rest != 0 {
			day = firstOfMonth + bits.Len32(rest) - 2
			civil := int64(day)*secondsPerDay + int64(s.lastTime())
			return civil, civil >= limit
		}
		if firstOfMonth <= firstDay {
			return 0, false
		}

		if behind := s.months & (1<<month - 1); behind != 0 {
			month = bits.Len16(behind) - 1
		} else {
			year, month = year-1, bits.Len16(s.months)-1
		}
		firstOfMonth = monthStart(year, month)
	}
}

// daysOf returns the matching days of a month as bits 1 to 31. first is the day on which the month
// starts.
func (s *Schedule) daysOf(year, month, first int) uint32 {
	if s.months>>month&1 == 0 {
		return 0
	}
	return s.days[daysInMonth(year, month)-28][weekdayOf(first)]
}

// timeFrom returns the first matching second of the day at or after second.
func (s *Schedule) timeFrom(second int) (int, bool) {
	h := second / 3600
	m := second / 60 % 60
	sec := second % 60

	if s.hours>>h&1 != 0 {
		if s.minutes>>m&1 != 0 {
			if rest := s.seconds >> sec; rest != 0 {
				return second + bits.TrailingZeros64(rest), true
			}
		}
		if rest := s.minutes >> (m + 1); rest != 0 {
			return h*3600 + (m+1+bits.TrailingZeros64(rest))*60 + bits.TrailingZeros64(s.seconds), true
		}
	}
	if rest := s.hours >> (h + 1); rest != 0 {
		return (h+1+bits.TrailingZeros32(rest))*3600 + s.firstTime()%3600, true
	}
	return 0, false
}

// timeUpTo returns the last matching second of the day at or before second.
func (s *Schedule) timeUpTo(second int) (int, bool) {
	h := second / 3600
	m := second / 60 % 60
	sec := second % 60

	if s.hours>>h&1 != 0 {
		if s.minutes>>m&1 != 0 {
			if rest := s.seconds & (1<<(sec+1) - 1); rest != 0 {
				return second - sec + bits.Len64(rest) - 1, true
			}
		}
		if rest := s.minutes & (1<<m - 1); rest != 0 {
			return h*3600 + (bits.Len64(rest)-1)*60 + bits.Len64(s.seconds) - 1, true
		}
	}
	if rest := s.hours & (1<<h - 1); rest != 0 {
		return (bits.Len32(rest)-1)*3600 + s.lastTime()%3600, true
	}
	return 0, false
}
