package cron

import (
	"math/rand/v2"
	"runtime"
	"testing"
	"time"
	"weak"
)

var tableZones = []string{"UTC", "America/New_York", "Europe/Athens", "Europe/Dublin", "Australia/Lord_Howe", "America/Santiago", "Africa/Casablanca",
	"Asia/Gaza", "Asia/Tokyo", "America/Nuuk", "Pacific/Apia", "Pacific/Kwajalein", "Africa/Monrovia", "Asia/Kathmandu"}

// TestZoneTable compares the table with the time.Location around each change, at the ends of years
// and at random times, both before and after the table starts to repeat.
func TestZoneTable(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for _, name := range tableZones {
		loc, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}

		z := newZone(loc)
		check := func(unix int64) {
			t.Helper()
			_, want := time.Unix(unix, 0).In(loc).Zone()
			seg := z.at(unix)
			if seg.offset != int64(want) || unix < seg.start || unix >= seg.end {
				t.Fatalf("%s: at %s the zone table has %+v, but time.Location has offset %d", name, time.Unix(unix, 0).UTC(), seg, want)
			}
		}

		const noOffset = 1 << 20 // no zone has it, so it marks the start of the table
		prev := segment{end: -forever, offset: noOffset}
		for _, seg := range z.segments {
			if seg.start != prev.end || seg.end <= seg.start || seg.offset == prev.offset {
				t.Fatalf("%s: %+v follows %+v; want an adjacent, non-empty segment with another offset", name, seg, prev)
			}
			if prev.offset != noOffset && seg.from != prev.end+prev.offset {
				t.Errorf("%s: the window of %+v does not begin where that of %+v ends", name, seg, prev)
			}
			for _, d := range []int64{-86400, -1, 0, 1, 86400} {
				if at := seg.start + d; at > minUnix {
					check(at)
				}
			}
			prev = seg
		}

		for year := 2020; year < 3400; year++ {
			check(time.Date(year, 12, 31, 12, 0, 0, 0, time.UTC).Unix())
			check(time.Date(year, 12, 31, 23, 59, 59, 0, loc).Unix())
			check(time.Date(year+1, 1, 1, 0, 0, 0, 0, loc).Unix())
		}
		for range 5000 {
			check(rng.Int64N(1<<36) - 1<<33) // the years 1697 to 3875
		}
		check(minUnix + 1)
		check(maxUnix - 1)
	}
}

// A location's table is freed when the location is garbage collected.
func TestZonesAreForgotten(t *testing.T) {
	load := func() weak.Pointer[time.Location] {
		loc, err := time.LoadLocation("Asia/Gaza")
		if err != nil {
			t.Fatal(err)
		}
		MustParse("30 2 * * *", loc)
		key := weak.Make(loc)
		if _, ok := zones.Load(key); !ok {
			t.Fatal("the table is not kept while the location is in use")
		}
		runtime.KeepAlive(loc)
		return key
	}

	key := load()
	for deadline := time.Now().Add(10 * time.Second); ; {
		runtime.GC()
		if _, ok := zones.Load(key); !ok {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("the table was not freed")
		}
		runtime.Gosched()
	}
}

// Each call of time.LoadLocation returns a new Location, but schedules must share one, and its table.
func TestEqualZonesShareATable(t *testing.T) {
	load := func(name string) *Schedule {
		loc, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		return MustParse("30 2 * * *", loc)
	}

	a := load("Europe/Athens")
	b := load("Europe/Athens")
	other := load("Europe/Helsinki")
	if a.loc != b.loc || a.zone != b.zone {
		t.Errorf("locations %p and %p have the tables %p and %p", a.loc, b.loc, a.zone, b.zone)
	}
	if a.zone == other.zone {
		t.Error("Athens and Helsinki share a zone table; want separate tables")
	}

	// The table outlives its first schedule and is freed with the last.
	kept := weak.Make(a.zone)
	a, other = nil, nil
	runtime.GC()
	if kept.Value() == nil || b.zone != kept.Value() {
		t.Error("the table of a location in use was freed")
	}
	runtime.KeepAlive(b)

	b = nil
	for deadline := time.Now().Add(10 * time.Second); kept.Value() != nil; runtime.Gosched() {
		runtime.GC()
		if time.Now().After(deadline) {
			t.Fatal("the table was not freed")
		}
	}
}

// TestCalendar compares the calendar with package time.
func TestCalendar(t *testing.T) {
	for day := -800000; day < 800000; day += 1 + day&3 {
		date := time.Unix(int64(day)*secondsPerDay, 0).UTC()
		y, m, d := date.Date()
		year, month, dom := dateOf(day)
		if year != y || month != int(m) || dom != d {
			t.Fatalf("day %d is %d-%d-%d, want %s", day, year, month, dom, date)
		}
		if got := monthStart(year, month); got != day-dom+1 {
			t.Fatalf("%d-%d begins on day %d, want %d", year, month, got, day-dom+1)
		}
		if got := weekdayOf(day); got != int(date.Weekday()) {
			t.Fatalf("day %d is weekday %d, want %s", day, got, date.Weekday())
		}
		if got, want := daysInMonth(year, month), time.Date(y, m+1, 0, 0, 0, 0, 0, time.UTC).Day(); got != want {
			t.Fatalf("%d-%d has %d days, want %d", year, month, got, want)
		}
	}

	for _, c := range []struct {
		civil       int64
		day, second int
	}{{0, 0, 0}, {86399, 0, 86399}, {86400, 1, 0}, {-1, -1, 86399}, {-86400, -1, 0}, {-86401, -2, 86399}} {
		if day, second := splitDay(c.civil); day != c.day || second != c.second {
			t.Errorf("splitDay(%d) = %d, %d; want %d, %d", c.civil, day, second, c.day, c.second)
		}
	}
}
