package cron_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The oracle is a brute-force implementation that shares no code with the package. It tests each
// value of each field against the expression's text, takes dates from package time, and steps
// through real time tick by tick like a cron daemon.

// An oracleExpr is an expression as the oracle understands it.
type oracleExpr struct {
	text      string
	bySeconds bool
	fixed     bool // the time fields have no * or step; otherwise it is an interval job (see walkClock)
	sec       [60]bool
	min       [60]bool
	hour      [24]bool
	fields    []string // second, minute, hour, day of month, month, day of week
	dayMemo   map[int32]bool
}

func newOracle(text string) *oracleExpr {
	fields := strings.Fields(text)
	fields = fields[:min(len(fields), 6)] // a seventh field is always *
	o := &oracleExpr{text: text, bySeconds: len(fields) == 6, dayMemo: map[int32]bool{}}
	if len(fields) == 5 {
		fields = append([]string{"0"}, fields...)
	}
	o.fields = fields
	o.fixed = !strings.ContainsAny(strings.Join(fields[:3], " "), "*/")

	for v := range 60 {
		o.sec[v] = allows(fields[0], v, 0, 59, nil)
		o.min[v] = allows(fields[1], v, 0, 59, nil)
	}
	for v := range 24 {
		o.hour[v] = allows(fields[2], v, 0, 23, nil)
	}
	return o
}

var (
	monthNames = strings.Fields("JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC")
	dayNames   = strings.Fields("SUN MON TUE WED THU FRI SAT")
)

// allows reports whether a list of values, ranges and steps includes value. names[0] is the name of
// lowest.
func allows(list string, value, lowest, highest int, names []string) bool {
	number := func(s string) int {
		if i := slices.Index(names, strings.ToUpper(s)); i >= 0 {
			return i + lowest
		}
		n, err := strconv.Atoi(s)
		if err != nil {
			panic(fmt.Sprintf("oracle: %q in %q", s, list))
		}
		return n
	}

	for elem := range strings.SplitSeq(list, ",") {
		if isSpecial(strings.ToUpper(elem)) {
			continue // handled by allowsDayOfMonth
		}

		base, stepText, _ := strings.Cut(elem, "/")
		step := 1
		if stepText != "" {
			step = number(stepText)
		}

		first, last := lowest, highest
		if base != "*" && base != "?" {
			from, to, isRange := strings.Cut(base, "-")
			first = number(from)
			last = first
			if isRange {
				last = number(to)
			} else if stepText != "" {
				last = highest
			}
		}

		// Walk from first to last, wrapping around as in 22-2. n counts the values passed.
		for v, n := first, 0; ; n++ {
			isWeekdayField := names != nil && lowest == 0
			matches := v == value || (isWeekdayField && v == value+7) // 7 is also Sunday
			if n%step == 0 && matches {
				return true
			}
			if v == last {
				break
			}
			v++
			if v > highest && v != last {
				v = lowest
			}
		}
	}
	return false
}

// isSpecial reports whether an element uses L, W or #. The month name JUL also ends in L, but is
// not special.
func isSpecial(elem string) bool {
	usesL := elem[0] == 'L' || (strings.HasSuffix(elem, "L") && !strings.HasSuffix(elem, "JUL"))
	return usesL || strings.HasSuffix(elem, "W") || strings.Contains(elem, "#")
}

// allowsDay reports whether the day fields and the month field match a day, counted from
// 1970-01-01.
func (o *oracleExpr) allowsDay(day int32) bool {
	if ok, known := o.dayMemo[day]; known {
		return ok
	}

	date := time.Unix(int64(day)*24*60*60, 0).UTC()
	ok := allows(o.fields[4], int(date.Month()), 1, 12, monthNames) && o.allowsDayOfMonth(date)
	o.dayMemo[day] = ok
	return ok
}

// onlyStepOne matches a field that has no other element than */1.
var onlyStepOne = regexp.MustCompile(`^\*/0*1(,\*/0*1)*$`)

func (o *oracleExpr) allowsDayOfMonth(date time.Time) bool {
	dom, dow := o.fields[3], o.fields[5]
	anyDom := dom == "*" || dom == "?" || onlyStepOne.MatchString(dom)
	anyDow := dow == "*" || dow == "?" || onlyStepOne.MatchString(dow)

	byDom := allows(dom, date.Day(), 1, 31, nil)
	for elem := range strings.SplitSeq(strings.ToUpper(dom), ",") {
		byDom = byDom || specialDom(elem, date)
	}

	byDow := allows(dow, int(date.Weekday()), 0, 6, dayNames)
	for elem := range strings.SplitSeq(strings.ToUpper(dow), ",") {
		byDow = byDow || specialDow(elem, date)
	}

	switch {
	case anyDom && anyDow:
		return true
	case anyDom:
		return byDow
	case anyDow:
		return byDom
	}
	return byDom || byDow
}

func specialDom(elem string, date time.Time) bool {
	last := time.Date(date.Year(), date.Month()+1, 0, 0, 0, 0, 0, time.UTC)
	switch {
	case elem == "L":
		return date.Equal(last)
	case elem == "LW":
		return date.Equal(nearestByTrial(last))
	case strings.HasPrefix(elem, "L-"):
		n, _ := strconv.Atoi(elem[2:])
		return date.Equal(last.AddDate(0, 0, -n))
	case strings.HasSuffix(elem, "W"):
		n, _ := strconv.Atoi(elem[:len(elem)-1])
		want := time.Date(date.Year(), date.Month(), n, 0, 0, 0, 0, time.UTC)
		return want.Month() == date.Month() && date.Equal(nearestByTrial(want))
	}
	return false
}

// nearestByTrial tries days at a growing distance until one is a workday of the same month.
func nearestByTrial(date time.Time) time.Time {
	for _, d := range []int{0, -1, 1, -2, 2} {
		t := date.AddDate(0, 0, d)
		if t.Month() == date.Month() && t.Weekday() != time.Saturday && t.Weekday() != time.Sunday {
			return t
		}
	}
	panic("unreachable")
}

func specialDow(elem string, date time.Time) bool {
	weekday := func(s string) time.Weekday {
		if i := slices.Index(dayNames, s); i >= 0 {
			return time.Weekday(i)
		}
		n, _ := strconv.Atoi(s)
		return time.Weekday(n % 7)
	}

	if day, nth, ok := strings.Cut(elem, "#"); ok {
		n, _ := strconv.Atoi(nth)
		before := date.AddDate(0, 0, -7*(n-1)) // the first one of the month, if this is the n-th
		return date.Weekday() == weekday(day) && before.Month() == date.Month() && before.AddDate(0, 0, -7).Month() != date.Month()
	}
	if day, ok := strings.CutSuffix(elem, "L"); ok {
		return date.Weekday() == weekday(day) && date.AddDate(0, 0, 7).Month() != date.Month()
	}
	return false
}

// A tick is a civil time that the wall clock shows or skips, with the instants at which jobs for
// that time run.
type tick struct {
	hour, min, sec uint8
	day            int32 // counted from 1970-01-01
	interval       int64 // Unix seconds, or none: the time was skipped
	fixed          int64 // Unix seconds, or none if the civil time is a repeat
}

const none = int64(-1) << 62

// walkClock steps through real time. Like cronie, it tracks a civil time that only moves forward:
// for fixed jobs, skipped times run immediately and repeated times do not run again. Interval jobs
// see every real tick.
func walkClock(loc *time.Location, from, to time.Time, step time.Duration) []tick {
	ticks := make([]tick, 0, int(to.Sub(from)/step)*6/5)
	add := func(civil, interval, fixed int64) { // civil is the wall clock in seconds since 1970-01-01 00:00; all walks start after that
		s := civil % (24 * 60 * 60)
		ticks = append(ticks, tick{
			hour:     uint8(s / 3600),
			min:      uint8(s / 60 % 60),
			sec:      uint8(s % 60),
			day:      int32(civil / (24 * 60 * 60)),
			interval: interval,
			fixed:    fixed,
		})
	}
	offsetAt := func(t time.Time) int {
		_, offset := t.In(loc).Zone()
		return offset
	}

	offset, until := 0, from // offset is valid up to until; no clock changes twice within an hour
	reached := none          // the latest civil time that fixed jobs have processed
	for t := from; t.Before(to); t = t.Add(step) {
		unix := t.Unix()
		if !t.Before(until) {
			offset = offsetAt(t)
			if hour := t.Add(time.Hour); offsetAt(hour) == offset {
				until = hour
			}
		}

		civil := unix + int64(offset)
		if reached == none {
			reached = civil
		}
		for ; reached < civil; reached += int64(step / time.Second) { // the clock skipped these times
			add(reached, none, unix)
		}
		if civil < reached { // the clock repeats this time
			add(civil, unix, none)
			continue
		}
		add(civil, unix, unix)
		reached = civil + int64(step/time.Second)
	}
	return ticks
}

// firings returns the instants in [from, to) at which the expression fires.
func (o *oracleExpr) firings(ticks []tick, from, to int64) []int64 {
	var out []int64
	for _, t := range ticks {
		at := t.interval
		if o.fixed {
			at = t.fixed
		}

		inRange := from <= at && at < to
		allowsTime := o.hour[t.hour] && o.min[t.min] && o.sec[t.sec]
		if !inRange || !allowsTime || !o.allowsDay(t.day) {
			continue
		}
		if len(out) == 0 || out[len(out)-1] != at {
			out = append(out, at)
		}
	}
	return out
}
